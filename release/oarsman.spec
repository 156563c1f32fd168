# SPDX-License-Identifier: Apache-2.0
# release/pack defines the macros, and has already installed and stripped the files.
%global __os_install_post %{nil}
%global _build_id_links none
%global _binary_payload w6.gzdio

Name: oarsman
Version: %{build_version}
Release: 1
Summary: Kubernetes node agent that runs pods as containers and WebAssembly
License: Apache-2.0 AND LicenseRef-THIRD-PARTY-NOTICES
AutoReqProv: no
Recommends: ca-certificates
Recommends: (container-selinux if selinux-policy-targeted)
Suggests: conmon, crun, containernetworking-plugins
OrderWithRequires: /bin/sh, systemd, container-selinux

%description
oarsman replaces the kubelet, containerd and the shim on a Kubernetes node.

%package kubelet
Summary: oarsman as the kubelet service, for kubeadm
AutoReqProv: no
Requires: oarsman = %{version}-%{release}
Recommends: (kubernetes-cni or containernetworking-plugins)
Provides: kubelet = %{kubernetes_version}
Conflicts: kubelet

%description kubelet
This package installs oarsman under the name of the kubelet.

%install
cp -a "%{stage}/oarsman/." "%{stage}/kubelet/." "%{buildroot}"

# The scriptlets call the scripts of the Debian packages. They are in Lua, so that the package needs no shell.
# arg[2] is the number of versions of the package that are installed after the step.
%post -p <lua>
local previous = tonumber(arg[2]) > 1 and " previous" or ""
if posix.access("/bin/sh", "x") then assert(os.execute("/usr/share/oarsman/rpm/oarsman/postinst configure" .. previous)) end

%preun -p <lua>
if tonumber(arg[2]) == 0 and posix.access("/bin/sh", "x") then os.execute("/usr/share/oarsman/rpm/oarsman/prerm remove --keep-going") end

%post kubelet -p <lua>
local previous = tonumber(arg[2]) > 1 and " previous" or ""
if posix.access("/bin/sh", "x") then assert(os.execute("/usr/share/oarsman/rpm/kubelet/postinst configure" .. previous)) end

%preun kubelet -p <lua>
if tonumber(arg[2]) == 0 and posix.access("/bin/sh", "x") then os.execute("/usr/share/oarsman/rpm/kubelet/prerm remove --keep-going") end

%files -f %{stage}/oarsman.files

%files kubelet -f %{stage}/kubelet.files
