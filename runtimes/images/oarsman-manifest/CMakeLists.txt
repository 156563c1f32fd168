# SPDX-License-Identifier: Apache-2.0
oarsman_program(oarsman-manifest
  SOURCES main.c
  LINK rt_images_fields base_confine base_io)
