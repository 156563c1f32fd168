# SPDX-License-Identifier: Apache-2.0
# What is installed, and the Debian package of it ("./dev package"). Programs of ours are looked for beside each other, so
# they have a folder of their own, and people find those they call by links.
include_guard()
add_subdirectory(release)
set(CMAKE_SKIP_INSTALL_ALL_DEPENDENCY ON)
set(programs oarsman oarsman-run oarsman-unpack oarsman-erofs oarsman-pause oarsman-dns oarsman-hooks)
list(APPEND programs oarsman-pull oarsman-manifest)
foreach(optional oarsman-wasm oarsman-wasm-db oarsman-wasm-compile nft) # These need Rust or a static release.
  if(TARGET ${optional})
    list(APPEND programs ${optional})
  endif()
endforeach()
install(TARGETS ${programs} RUNTIME DESTINATION lib/oarsman)

set(made ${CMAKE_BINARY_DIR}/package)
file(MAKE_DIRECTORY ${made})
foreach(called oarsman oarsman-hooks oarsman-wasm)
  if(called IN_LIST programs)
    file(CREATE_LINK ../lib/oarsman/${called} ${made}/${called} SYMBOLIC)
    install(FILES ${made}/${called} DESTINATION bin)
  endif()
endforeach()
add_custom_command(OUTPUT ${made}/oarsman.8.gz ${made}/completion
  COMMAND oarsman help manual | gzip -9n > ${made}/oarsman.8.gz
  COMMAND oarsman help completion > ${made}/completion
  DEPENDS oarsman)
set(manual_pages ${made}/oarsman.8.gz)
function(manual_page name program) # Further arguments are the program's interpreter or emulator.
  add_custom_command(OUTPUT ${made}/${name}.8.gz
    COMMAND ${PROJECT_SOURCE_DIR}/cmake/manual-page ${made}/${name}.8.gz ${ARGN} ${program}
    DEPENDS ${PROJECT_SOURCE_DIR}/cmake/manual-page ${program})
  set(manual_pages ${manual_pages} ${made}/${name}.8.gz PARENT_SCOPE)
endfunction()
manual_page(oarsman-install ${PROJECT_SOURCE_DIR}/manifests/node/install sh)
foreach(name oarsman-hooks oarsman-run oarsman-wasm)
  if(name IN_LIST programs)
    manual_page(${name} $<TARGET_FILE:${name}> ${CMAKE_CROSSCOMPILING_EMULATOR})
  endif()
endforeach()
add_custom_target(package_texts ALL DEPENDS ${manual_pages} ${made}/completion)
add_custom_target(package_images
  COMMAND ${CMAKE_CURRENT_LIST_DIR}/images ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} ${PROJECT_VERSION} ${made}
  DEPENDS ${programs})
install(FILES ${manual_pages} DESTINATION share/man/man8)
install(DIRECTORY manifests/node/openrc DESTINATION share/oarsman USE_SOURCE_PERMISSIONS) # for the install script
install(DIRECTORY manifests/node/selinux DESTINATION share/oarsman USE_SOURCE_PERMISSIONS)
install(FILES ${made}/completion DESTINATION share/bash-completion/completions RENAME oarsman)
install(FILES manifests/node/oarsman.service manifests/node/oarsman-cri.socket manifests/node/oarsman-cri.service DESTINATION lib/systemd/system)

# The notices come from dpkg's database, so only packages have them, and a plain build works on any distribution.
foreach(program ${programs})
  target_link_options(${program} PRIVATE -Wl,--dependency-file=package/${program}.inputs)
endforeach()
add_custom_target(package_notices
  COMMAND ${PROJECT_SOURCE_DIR}/release/notices --sysroot=${OARSMAN_SYSROOT} ${CMAKE_BINARY_DIR} ${programs}
  DEPENDS ${programs})
install(FILES ${made}/THIRD-PARTY-NOTICES ${made}/sbom.cdx.json DESTINATION share/doc/oarsman OPTIONAL)

# The package for clusters that expect a kubelet: the same program and the same unit under that name.
file(CREATE_LINK ../lib/oarsman/oarsman ${made}/kubelet SYMBOLIC)
install(FILES ${made}/kubelet DESTINATION bin COMPONENT kubelet EXCLUDE_FROM_ALL)
install(FILES manifests/node/oarsman.service DESTINATION lib/systemd/system COMPONENT kubelet EXCLUDE_FROM_ALL RENAME kubelet.service)
install(FILES manifests/node/kubelet/05-kubelet.conf DESTINATION lib/systemd/system/kubelet.service.d COMPONENT kubelet EXCLUDE_FROM_ALL)
foreach(kind tmpfiles sysctl)
  install(FILES manifests/node/kubelet/${kind}.conf DESTINATION lib/${kind}.d COMPONENT kubelet EXCLUDE_FROM_ALL RENAME oarsman-kubelet.conf)
endforeach()
install(FILES LICENSE DESTINATION share/doc/oarsman-kubelet COMPONENT kubelet EXCLUDE_FROM_ALL RENAME copyright)
install(FILES LICENSE DESTINATION share/doc/oarsman RENAME copyright)
install(FILES manifests/node/config.yaml manifests/node/kube-bench.yaml DESTINATION share/doc/oarsman/examples)
install(DIRECTORY manifests/cluster manifests/kind manifests/shims DESTINATION share/doc/oarsman/examples
  PATTERN "*.deb" EXCLUDE)

set(CPACK_GENERATOR DEB)
set(CPACK_PACKAGE_VERSION from-build)
set(CPACK_OARSMAN_VERSION_FILE ${CMAKE_BINARY_DIR}/VERSION)
set(CPACK_PROJECT_CONFIG_FILE ${CMAKE_CURRENT_LIST_DIR}/cpack_version.cmake)
set(CPACK_PACKAGE_CONTACT "The oarsman developers <oarsman@localhost>")
set(CPACK_PACKAGING_INSTALL_PREFIX /usr)
set(CPACK_STRIP_FILES ON)
set(CPACK_COMPONENTS_ALL Unspecified kubelet)
set(CPACK_DEB_COMPONENT_INSTALL ON)
set(CPACK_DEBIAN_FILE_NAME DEB-DEFAULT)
set(CPACK_DEBIAN_PACKAGE_SECTION admin)
if(CMAKE_CROSSCOMPILING) # else it is this machine's
  string(REPLACE "aarch64" "arm64" CPACK_DEBIAN_PACKAGE_ARCHITECTURE ${CMAKE_SYSTEM_PROCESSOR})
endif()
set(CPACK_DEBIAN_PACKAGE_CONTROL_STRICT_PERMISSION ON)

set(CPACK_DEBIAN_UNSPECIFIED_PACKAGE_NAME oarsman)
set(CPACK_COMPONENT_UNSPECIFIED_DESCRIPTION "Kubernetes node agent that runs pods as containers and WebAssembly")
if(NOT OARSMAN_SYSROOT) # A static release depends on nothing.
  set(CPACK_DEBIAN_UNSPECIFIED_PACKAGE_SHLIBDEPS ON)
  set(CPACK_DEBIAN_UNSPECIFIED_PACKAGE_DEPENDS "nftables")
endif()
set(CPACK_DEBIAN_UNSPECIFIED_PACKAGE_RECOMMENDS "ca-certificates, conmon, crun | runc, containernetworking-plugins, e2fsprogs, iptables, kmod")
set(scripts ${PROJECT_SOURCE_DIR}/manifests/node/package)
set(CPACK_DEBIAN_UNSPECIFIED_PACKAGE_CONTROL_EXTRA "${scripts}/preinst;${scripts}/postinst;${scripts}/prerm;${scripts}/postrm")

set(CPACK_DEBIAN_KUBELET_PACKAGE_NAME oarsman-kubelet)
set(CPACK_COMPONENT_KUBELET_DESCRIPTION "oarsman as a replacement for the kubelet, for kubeadm")
set(CPACK_DEBIAN_KUBELET_PACKAGE_ARCHITECTURE all)
set(CPACK_DEBIAN_KUBELET_PACKAGE_DEPENDS "oarsman, containernetworking-plugins | kubernetes-cni")
# kubeadm's package asks for a kubelet of some version.
file(STRINGS k8s-api/include/k8s/version.h kubelet REGEX "define KUBERNETES_VERSION")
string(REGEX MATCH "[0-9.]+" kubelet "${kubelet}")
set(CPACK_DEBIAN_KUBELET_PACKAGE_PROVIDES "kubelet (= ${kubelet})")
set(CPACK_DEBIAN_KUBELET_PACKAGE_CONFLICTS kubelet)
set(CPACK_DEBIAN_KUBELET_PACKAGE_REPLACES kubelet)
set(scripts ${PROJECT_SOURCE_DIR}/manifests/node/kubelet)
set(CPACK_DEBIAN_KUBELET_PACKAGE_CONTROL_EXTRA "${scripts}/postinst;${scripts}/prerm")
include(CPack)
