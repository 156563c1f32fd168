/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "setting.h"
#include "test.h"

#include <fcntl.h>

#include "base/file.h"

static int check(const char *kubelet, const char *oarsman, const char *flag, struct err *err)
{
    AUTO(free) char *text = xasprintf(KUBELET "%s\n---\n" OARSMAN "%s\n", kubelet, oarsman);
    AUTO(free) char *copy = xstrdup(flag);
    char *argv[] = { (char *)"agent", copy };
    struct config c;
    int r = parse(&c, text, NULL, err);
    if (r == 0)
        r = config_parse(&c, flag ? 2 : 1, argv, NULL, err);
    config_done(&c);
    return r;
}

static const struct {
    const char *kubelet, *oarsman, *flag, *message;
} invalid[] = {
    { "", "", "--hostname-override=Node_1",
      "--hostname-override: expected letters, digits, '-' and '.', got \"Node_1\"" },
    { "", "", "--hostname-override=-a", "--hostname-override: expected letters, digits, '-' and '.', got \"-a\"" },
    { "", "", "--node-labels=node-role.kubernetes.io/worker=",
      "--node-labels: a node may not set the label \"node-role.kubernetes.io/worker\" on itself" },
    { "", "", "--node-labels=kubernetes.io/x=1",
      "--node-labels: a node may not set the label \"kubernetes.io/x\" on itself" },
    { "", "", "--node-labels=a b=c", "--node-labels: \"a b=c\" is not a label" },
    { "", "", "--node-labels=a=b c", "--node-labels: \"a=b c\" is not a label" },
    { "", "", "--node-labels=/a=b", "--node-labels: \"/a=b\" is not a label" },
    { "", "", "--node-ip=1.2.3", "--node-ip: expected an IP address, got \"1.2.3\"" },
    { "", "", "--node-ip=192.0.2.1,192.0.2.2",
      "--node-ip: expected at most one address of each family, got 192.0.2.1 and 192.0.2.2" },
    { "", "", "--root-dir=relative", "--root-dir: expected an absolute path, got \"relative\"" },
    { "address: nowhere", "", NULL, "address: expected an IP address, got \"nowhere\"" },
    { "allowedUnsafeSysctls: [\"net.core.*\", \"kernel.*\"]", "", NULL,
      "allowedUnsafeSysctls: the sysctls \"kernel.*\" are not known to be namespaced" },
    { "defaultPodSysctls: {vm.swappiness: \"1\"}", "", NULL,
      "defaultPodSysctls: \"vm.swappiness\" is not known to be namespaced" },
    { "defaultPodSysctls: {net/../vm/swappiness: \"1\"}", "", NULL,
      "defaultPodSysctls: \"net/../vm/swappiness\" is not a valid sysctl name" },
    { "defaultPodSysctls: {net.core.somaxconn: \"1\", net/core/somaxconn: \"2\"}", "", NULL,
      "defaultPodSysctls: duplicate sysctl \"net.core.somaxconn\"" },
    { "registerWithTaints: [{value: a}]", "", NULL, "registerWithTaints: [0]: key and effect are required" },
    { "registerWithTaints: [{key: a b, effect: NoSchedule}]", "", NULL, "registerWithTaints: \"a b=\" is not a taint" },
    { "shutdownGracePeriod: 10s\nshutdownGracePeriodByPodPriority: [{priority: 0, shutdownGracePeriodSeconds: 1}]", "",
      NULL,
      "shutdownGracePeriodByPodPriority: Cannot specify both shutdownGracePeriodByPodPriority and shutdownGracePeriod at the same time" },
    { "shutdownGracePeriod: 10s\nshutdownGracePeriodCriticalPods: 11s", "", NULL,
      "shutdownGracePeriodCriticalPods: must be <= shutdownGracePeriod" },
    { "shutdownGracePeriod: 10ms", "", NULL, "shutdownGracePeriod: must be either zero or otherwise >= 1 sec" },
    { "tlsCertFile: /c", "", NULL, "tlsCertFile: tlsPrivateKeyFile is missing" },
    { "kubeReserved: {cpu: lots}", "", NULL,
      "kubeReserved: cpu: expected a quantity such as 500m or 1Gi, got \"lots\"" },
    { "kubeReserved: {cpu: \"-1\"}", "", NULL,
      "kubeReserved: cpu: expected a quantity such as 500m or 1Gi, got \"-1\"" },
    { "systemReserved: {gpu: 1}", "", NULL,
      "systemReserved: expected cpu, memory, ephemeral-storage, pid or hugepages-SIZE, got \"gpu\"" },
    { "systemReserved: {hugepages-0: 0}", "", NULL,
      "systemReserved: expected cpu, memory, ephemeral-storage, pid or hugepages-SIZE, got \"hugepages-0\"" },
    { "kubeReserved: {hugepages-2Mi: 3Mi}", "", NULL,
      "kubeReserved: hugepages-2Mi: expected a multiple of the page size, got \"3Mi\"" },
    { "enforceNodeAllocatable: [pods, none]", "", NULL,
      "enforceNodeAllocatable: may not contain additional enforcements when \"none\" is specified" },
    { "enforceNodeAllocatable: [pods, system-reserved]", "", NULL,
      "enforceNodeAllocatable: systemReservedCgroup (--system-reserved-cgroup) must be specified when "
      "\"system-reserved\" or \"system-reserved-compressible\" included" },
    { "enforceNodeAllocatable: [kube-reserved, kube-reserved-compressible]\nkubeReservedCgroup: /k", "", NULL,
      "enforceNodeAllocatable: both \"kube-reserved\" and \"kube-reserved-compressible\" cannot be specified "
      "together" },
    { "enforceNodeAllocatable: [all]", "", NULL,
      "enforceNodeAllocatable: option \"all\" specified. Valid options are \"pods\", \"system-reserved\", "
      "\"system-reserved-compressible\", \"kube-reserved\", \"kube-reserved-compressible\" or \"none\"" },
    { "evictionHard: {memory.free: 1Gi}", "", NULL,
      "evictionHard: \"memory.free\" is not a signal such as memory.available" },
    { "evictionHard: {memory.available: 101%}", "", NULL,
      "evictionHard: memory.available: expected a quantity or a percentage, got \"101%\"" },
    { "podCIDR: 10.0.0.0", "", NULL, "podCIDR: expected a range such as 10.85.0.0/16, got \"10.0.0.0\"" },
    { "", "network: {bridge: {cidr: 10.85.0.0/33}}", NULL,
      "network.bridge.cidr: expected a range such as 10.85.0.0/16, got \"10.85.0.0/33\"" },
    { "", "network: {bridge: {name: a-name-that-is-too-long}}", NULL,
      "network.bridge.name: expected the name of an interface, got \"a-name-that-is-too-long\"" },
    { "", "insecureRegistries: [\"http://r:5000\"]", NULL,
      "insecureRegistries: expected host[:port], got \"http://r:5000\"" },
    { "", "wasm: {handlers: [wasm, crun]}", NULL, "wasm.handlers: \"crun\" is the handler of an OCI runtime" },
    { "", "wasm: {handlers: [runc]}", NULL, "wasm.handlers: \"runc\" is the handler of an OCI runtime" },
    { "", "wasm: {handlers: [wasm, wasmtime, wasm]}", NULL, "wasm.handlers: \"wasm\" is listed twice" },
    { "", "runtime: {handlers: {Runsc: /x}}", NULL,
      "runtime.handlers: expected up to 55 lower-case letters, digits and '-', got \"Runsc\"" },
    { "", "", "--sandboxed-handlers=x", "--sandboxed-handlers: \"x\" has no OCI runtime in runtime.handlers" },
    { "", "runtime: {handlers: {x: 'unix:///x'}}", "--writable-cgroup-handlers=x",
      "--writable-cgroup-handlers: \"x\" is a CRI endpoint; set the option in that runtime" },
    { "", "", "--runtime-handlers=wasm=/x", "--runtime-handlers: \"wasm\" is a WebAssembly handler" },
    { "", "", "--cri-endpoint=/x.sock", "--cri-endpoint: expected unix:// and an absolute path, got \"/x.sock\"" },
    { "", "", "--cri-endpoint=unix:///run/oarsman/cri.sock",
      "--cri-endpoint: this is oarsman's own socket; omit the setting to use the built-in backend" },
    { "", "runtime: {defaultHandler: oci}", "--cri-endpoint=unix:///x.sock",
      "--cri-endpoint: cannot be combined with runtime.defaultHandler" },
    { "", "", "--wasm-handlers=wasm.time",
      "--wasm-handlers: expected up to 55 lower-case letters, digits and '-', got \"wasm.time\"" },
    { "", "", "--wasm-handlers=-a",
      "--wasm-handlers: expected up to 55 lower-case letters, digits and '-', got \"-a\"" },
    { "", "", "--wasm-handlers=a2345678901234567890123456789012345678901234567890123456",
      "--wasm-handlers: expected up to 55 lower-case letters, digits and '-', got "
      "\"a2345678901234567890123456789012345678901234567890123456\"" },
    { "", "stateDir: here", NULL, "stateDir: expected an absolute path, got \"here\"" },
};

FACT(invalid_settings)
{
    for (size_t i = 0; i < ARRAY_LEN(invalid); i++) {
        struct err err = ERR_INIT;
        if (check(invalid[i].kubelet, invalid[i].oarsman, invalid[i].flag, &err) >= 0)
            fail_msg("taken: %s", invalid[i].message);
        assert_string_equal(err.msg, invalid[i].message);
    }
}

FACT(valid_settings)
{
    static const struct {
        const char *kubelet, *oarsman, *flag;
    } cases[] = {
        { "", "", "--node-labels=topology.kubernetes.io/zone=a,node.kubernetes.io/x=,my.domain/role=db,plain=1" },
        { "", "", "--node-labels=sub.kubelet.kubernetes.io/x=1,kubernetes.io/os=linux,notkubernetes.io/x=y" },
        { "", "", "--hostname-override=n-1.example.com" },
        { "", "", "--hostname-override=NUC-1" },
        { "", "", "--node-ip=192.0.2.1,2001:db8::1" },
        { "", "", "--pod-cidr=10.1.0.0/24,2001:db8::/64" },
        { "kubeReserved: {cpu: 500m, memory: 1Gi, ephemeral-storage: 1G, pid: \"100\"}", "", NULL },
        { "evictionHard: {memory.available: 5%, nodefs.available: 2.5%, imagefs.inodesFree: \"0\"}", "", NULL },
        { "", "wasm: {handlers: [wasm, wasmtime, spin-v2], textFormat: true, compileMemory: 2Gi, compileTimeout: 30s}",
          NULL },
        { "", "wasm: {handlers: [], krustletCompatible: true}", NULL },
        { "", "wasm: {localModules: true}", "--wasm-local-modules=false" },
        { "", "", "--wasm-handlers=a234567890123456789012345678901234567890123456789012345" },
        { "tlsCertFile: /c\ntlsPrivateKeyFile: /k", "insecureRegistries: [\"[::1]:5000\", r.example]", NULL },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct err err = ERR_INIT;
        if (check(cases[i].kubelet, cases[i].oarsman, cases[i].flag, &err) < 0)
            fail_msg("%s", err.msg);
    }
}

FACT(protect_kernel_defaults_checks_the_kernels_settings)
{
    static const struct {
        const char *path, *value;
    } sysctls[] = { { "vm/overcommit_memory", "1\n" }, { "kernel/panic", "0\n" }, { "kernel/panic_on_oops", "1\n" } };
    char dir[] = "/tmp/config-sysctls-XXXXXX";
    struct config c;
    assert_non_null(mkdtemp(dir));
    for (size_t i = 0; i < ARRAY_LEN(sysctls); i++) {
        AUTO(free) char *path = xasprintf("%s/%s", dir, sysctls[i].path);
        AUTO(free) char *folder = xstrndup(path, (size_t)(strrchr(path, '/') - path));
        assert_int_equal(path_mkdirs(folder, 0700, NULL), 0);
        assert_int_equal(file_write_atomic(AT_FDCWD, path, sysctls[i].value, strlen(sysctls[i].value), 0600, 0, NULL),
                         0);
    }
    config_init(&c);
    for (int wanted = 0; wanted < 2; wanted++) {
        struct findings findings;
        struct err err = ERR_INIT;
        findings_init(&findings);
        c.protect_kernel_defaults = wanted;
        kernel_check(&c, dir, &findings);
        assert_int_equal(findings_end(&findings, NULL, &err), wanted ? -EINVAL : 0);
        assert_string_equal(err.msg, wanted
                                         ? "protectKernelDefaults: invalid kernel flag: kernel/panic, expected value: "
                                           "10, actual value: 0"
                                         : "");
    }
    config_done(&c);
    assert_int_equal(path_remove_tree(dir, NULL), 0);
}
