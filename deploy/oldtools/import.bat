@echo off
rem Replacement for ossimport's import.bat. It runs one job on this machine. Run it again to resume an interrupted job.
brigade import "%~dp0conf\local_job.cfg" --ossimport-home "%~dp0." %*
exit /b %errorlevel%
