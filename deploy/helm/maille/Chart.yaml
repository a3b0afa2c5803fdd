apiVersion: v2
name: maille
description: One region of maille, a distributed WebRTC SFU for video meetings
type: application
version: 0.4.0
appVersion: v1.4.0
