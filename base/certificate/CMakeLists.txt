# SPDX-License-Identifier: Apache-2.0
# Certificates: given, made by ourselves, or shown by others. The header is base/include/base/certificate.h.
pkg_check_modules(GNUTLS REQUIRED IMPORTED_TARGET gnutls)
oarsman_component(base_certificate
  SOURCES ca_bundle.c certificate.c subject.c tls_peer_key.c verify.c
  PUBLIC_INCLUDE ${PROJECT_SOURCE_DIR}/base/include
  LINK base base_io
  LINK_PRIVATE PkgConfig::GNUTLS base_state_file)
