apiVersion: v2
name: brigade
description: A cluster that copies objects between object stores and verifies every copy
home: https://github.com/bucketbrigade/brigade
version: 0.11.0
appVersion: 0.11.0
