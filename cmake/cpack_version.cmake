# SPDX-License-Identifier: Apache-2.0
# CPack reads this file when it runs, because a new commit changes the version without configuring the build again.
# A version on CPack's command line has precedence.
if(CPACK_PACKAGE_VERSION STREQUAL "from-build")
  file(STRINGS ${CPACK_OARSMAN_VERSION_FILE} CPACK_PACKAGE_VERSION)
endif()
