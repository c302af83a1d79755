@echo off
rem Replacement for ossimport's console.bat. Nodes do not run on Windows, so start runs the whole job in this window.
if /i "%1"=="start" goto start
if /i "%1"=="retry" goto start
if /i "%1"=="version" goto version
echo Support command: start, retry, version. No submit step is needed: start reads conf\local_job.cfg and resumes where it left off.
exit /b 2
:start
brigade import "%~dp0conf\local_job.cfg" --ossimport-home "%~dp0."
exit /b %errorlevel%
:version
brigade version
exit /b %errorlevel%
