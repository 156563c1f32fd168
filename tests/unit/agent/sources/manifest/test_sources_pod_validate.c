/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "manifest/manifest.h"

#define LABEL_FAULT                                                                                        \
    "a lowercase RFC 1123 label must consist of lower case alphanumeric characters or '-', and must start" \
    " and end with an alphanumeric character"

/* The first fault of a pod; NULL: none. Caller owns. */
static char *validate(const char *metadata, const char *spec)
{
    AUTO(free)
    char *json = xasprintf("{'apiVersion':'v1','kind':'Pod','metadata':{%s},'spec':{%s}}", metadata, spec);
    AUTO(manifest_done) struct manifest m = { 0 };
    (void)manifest_parse(&m, "f", json, strlen(json), NULL);
    if (!m.faults)
        return NULL;
    assert_int_equal(m.len, 0);
    const char *reported = strstr(m.faults[0], ": Pod");
    return xstrdup(strstr(reported + 2, ": ") + 2);
}

#define NAME      "'name':'p'"
#define C(fields) "'containers':[{'name':'a','image':'i'" fields "}]"

static const struct {
    const char *metadata, *spec, *message;
} refused[] = {
    { "", C(""), "metadata.name: Required value: name or generateName is required" },
    { "'name':'A'", C(""),
      "metadata.name: Invalid value: \"A\": a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, "
      "'-' or '.', and must start and end with an alphanumeric character" },
    { "'name':'a..b'", C(""), NULL },
    { "'name':'a-.b'", C(""), NULL },
    { "'name':'../x'", C(""), NULL },
    { NAME ",'namespace':'a.b'", C(""), "metadata.namespace: Invalid value: \"a.b\": " LABEL_FAULT },
    { NAME, "", "spec.containers: Required value" },
    { NAME, "'containers':[{'image':'i'}]", "spec.containers[0].name: Required value" },
    { NAME, "'containers':[{'name':'A','image':'i'}]", "spec.containers[0].name: Invalid value: \"A\": " LABEL_FAULT },
    { NAME, "'containers':[{'name':'a'}]", "spec.containers[0].image: Required value" },
    { NAME, "'containers':[{'name':'a','image':'i'},{'name':'a','image':'i'}]",
      "spec.containers[1].name: Duplicate value: \"a\"" },
    { NAME, "'initContainers':[{'name':'a','image':'i'}]," C(""), "spec.containers[0].name: Duplicate value: \"a\"" },
    { NAME, "'initContainers':[{'name':'b'}]," C(""), "spec.initContainers[0].image: Required value" },
    { NAME, C(",'imagePullPolicy':'Sometimes'"),
      "spec.containers[0].imagePullPolicy: Unsupported value: \"Sometimes\": supported values: \"Always\", \"IfNotPresent\", "
      "\"Never\"" },
    { NAME, C(",'terminationMessagePolicy':'x'"),
      "spec.containers[0].terminationMessagePolicy: Unsupported value: \"x\": supported values: \"File\", "
      "\"FallbackToLogsOnError\"" },
    { NAME, "'restartPolicy':'x'," C(""),
      "spec.restartPolicy: Unsupported value: \"x\": supported values: \"Always\", \"OnFailure\", \"Never\"" },
    { NAME, "'dnsPolicy':'x'," C(""),
      "spec.dnsPolicy: Unsupported value: \"x\": supported values: \"ClusterFirst\", \"ClusterFirstWithHostNet\", \"Default\", "
      "\"None\"" },
    { NAME, "'activeDeadlineSeconds':0," C(""),
      "spec.activeDeadlineSeconds: Invalid value: 0: must be between 1 and 2147483647, inclusive" },
    { NAME, C(",'ports':[{'containerPort':0}]"),
      "spec.containers[0].ports[0].containerPort: Invalid value: 0: must be between 1 and 65535, inclusive" },
    { NAME, C(",'ports':[{'containerPort':1,'hostPort':70000}]"),
      "spec.containers[0].ports[0].hostPort: Invalid value: 70000: must be between 1 and 65535, inclusive" },
    { NAME, C(",'ports':[{'containerPort':1,'protocol':'tcp'}]"),
      "spec.containers[0].ports[0].protocol: Unsupported value: \"tcp\": supported values: \"TCP\", \"UDP\", \"SCTP\"" },
    { NAME, C(",'env':[{}]"), "spec.containers[0].env[0].name: Required value" },
    { NAME, C(",'env':[{'name':'a=b'}]"),
      "spec.containers[0].env[0].name: Invalid value: \"a=b\": must consist only of printable ASCII characters other than '='" },
    { NAME, C(",'env':[{'name':'a','value':'x','valueFrom':{'fieldRef':{'fieldPath':'spec.host'}}}]"),
      "spec.containers[0].env[0].valueFrom: Invalid value: \"\": may not be specified when `value` is not empty" },
    { NAME, C(",'volumeMounts':[{'name':'v','mountPath':'/x'}]"),
      "spec.containers[0].volumeMounts[0].name: Not found: \"v\"" },
    { NAME, "'volumes':[{'name':'v'}]," C(",'volumeMounts':[{'name':'v'}]"),
      "spec.containers[0].volumeMounts[0].mountPath: Required value" },
    { NAME,
      "'volumes':[{'name':'v'}]," C(",'volumeMounts':[{'name':'v','mountPath':'/a'},{'name':'v','mountPath':'/a'}]"),
      "spec.containers[0].volumeMounts[1].mountPath: Duplicate value: \"/a\"" },
    { NAME, C(",'resources':{'limits':{'cpu':'1'},'requests':{'cpu':'2'}}"),
      "spec.containers[0].resources.requests: Invalid value: \"2\": must be less than or equal to cpu limit of 1" },
    { NAME, C(",'resources':{'limits':{'memory':'-1Gi'}}"),
      "spec.containers[0].resources.limits[memory]: Invalid value: \"-1Gi\": must be greater than or equal to 0" },
    { NAME, "'volumes':[{}]," C(""), "spec.volumes[0].name: Required value" },
    { NAME, "'volumes':[{'name':'../x'}]," C(""), "spec.volumes[0].name: Invalid value: \"../x\": " LABEL_FAULT },
    { NAME, "'volumes':[{'name':'a'},{'name':'a'}]," C(""), "spec.volumes[1].name: Duplicate value: \"a\"" },
    { NAME, "'volumes':[{'name':'a','emptyDir':{},'secret':{'secretName':'x'}}]," C(""),
      "spec.volumes[0]: Forbidden: may not specify more than 1 volume type" },
    { NAME, "'volumes':[{'name':'a','hostPath':{}}]," C(""), "spec.volumes[0].hostPath.path: Required value" },
    { NAME, "'volumes':[{'name':'a','hostPath':{'path':'/','type':'x'}}]," C(""), NULL },
    { NAME, "'volumes':[{'name':'a','configMap':{}}]," C(""), "spec.volumes[0].configMap.name: Required value" },
    { NAME, "'volumes':[{'name':'a','secret':{}}]," C(""), "spec.volumes[0].secret.secretName: Required value" },
    { NAME, "'volumes':[{'name':'a','configMap':{'name':'m','defaultMode':644}}]," C(""),
      "spec.volumes[0].configMap.defaultMode: Invalid value: 644: must be a number between 0 and 0777 (octal), both "
      "inclusive: write 0644" },
    { NAME, "'volumes':[{'name':'a','configMap':{'name':'m','items':[{'key':'k','path':'../x'}]}}]," C(""),
      "spec.volumes[0].configMap.items[0].path: Invalid value: \"../x\": must be a relative path without the '..' path component, and not start with '..'" },
    { NAME, "'dnsPolicy':'None'," C(""),
      "spec.dnsConfig: Required value: must provide `dnsConfig` when `dnsPolicy` is None" },
    { NAME, C(",'env':[{'name':'E','valueFrom':{'resourceFieldRef':{'resource':'limits.memory','divisor':'512Mi'}}}]"),
      "spec.containers[0].env[0].valueFrom.resourceFieldRef.divisor: Unsupported value: \"512Mi\": supported values: \"1\", "
      "\"1k\", \"1M\", \"1G\", \"1T\", \"1P\", \"1E\", \"1Ki\", \"1Mi\", \"1Gi\", \"1Ti\", \"1Pi\", \"1Ei\"" },
    { NAME,
      "'volumes':[{'name':'a','downwardAPI':{'items':[{'path':'p','resourceFieldRef':{'containerName':"
      "'a','resource':'limits.cpu','divisor':'1k'}}]}}]," C(""),
      "spec.volumes[0].downwardAPI.items[0].resourceFieldRef.divisor: Unsupported value: \"1k\": supported values: \"1m\", \"1\"" },
    { NAME, C(",'livenessProbe':{}"), "spec.containers[0].livenessProbe: Required value: must specify a handler type" },
    { NAME, C(",'livenessProbe':{'exec':{},'successThreshold':2}"),
      "spec.containers[0].livenessProbe.exec.command: Required value" },
    { NAME, C(",'livenessProbe':{'grpc':{'port':1,'mode':'tls'}}"),
      "spec.containers[0].livenessProbe.grpc.mode: Unsupported value: \"tls\": supported values: \"Plaintext\", \"TLS\"" },
    { NAME, C(",'livenessProbe':{'httpGet':{'port':1,'protocol':'HTTP2','scheme':'HTTPS'}}"),
      "spec.containers[0].livenessProbe.httpGet.protocol: Invalid value: \"HTTP2\": is only supported with HTTP (H2C)" },
    { NAME, C(",'livenessProbe':{'httpGet':{'port':1,'protocol':'HTTP2','host':'a'}}"),
      "spec.containers[0].livenessProbe.httpGet.host: Invalid value: \"a\": must be empty when `protocol` is \"HTTP2\"" },
    { NAME, C(",'startupProbe':{'tcpSocket':{'port':1},'successThreshold':2}"),
      "spec.containers[0].startupProbe.successThreshold: Invalid value: 2: must be 1" },
    { NAME, C(",'lifecycle':{'preStop':{'exec':{'command':['a']},'sleep':{'seconds':1}}}"),
      "spec.containers[0].lifecycle.preStop: Forbidden: may not specify more than 1 handler type" },
    { NAME, "'initContainers':[{'name':'i','image':'i','lifecycle':{}}]," C(""),
      "spec.initContainers[0].lifecycle: Forbidden: may not be set for init containers without restartPolicy=Always" },
    { NAME, C(",'resources':{'limits':{'gpu':'1'}}"),
      "spec.containers[0].resources.limits[gpu]: Invalid value: \"gpu\": must be a standard resource for containers, or fully qualified" },
    { NAME, C(",'resources':{'limits':{'hugepages-2Mi':'2Mi'}}"),
      "spec.containers[0].resources: Forbidden: HugePages require cpu or memory" },
    { NAME, C(",'securityContext':{'privileged':true,'allowPrivilegeEscalation':false}"),
      "spec.containers[0].securityContext: Invalid value: cannot set `allowPrivilegeEscalation` to false and `privileged` to true" },
    { NAME, C(",'securityContext':{'runAsUser':-1}"),
      "spec.containers[0].securityContext.runAsUser: Invalid value: -1: must be between 0 and 2147483647, inclusive" },
    { NAME, C(",'securityContext':{'seccompProfile':{'type':'Localhost','localhostProfile':'../x'}}"),
      "spec.containers[0].securityContext.seccompProfile.localhostProfile: Invalid value: \"../x\": must be a relative path without the '..' path component" },
    { NAME, "'securityContext':{'appArmorProfile':{'type':'Localhost'}}," C(""),
      "spec.securityContext.appArmorProfile.localhostProfile: Required value: must be set when AppArmor type is Localhost" },
    { NAME, "'securityContext':{'sysctls':[{'name':'a'},{'name':'a'}]}," C(""),
      "spec.securityContext.sysctls[1].name: Duplicate value: \"a\"" },
    { NAME, "'hostPID':true,'shareProcessNamespace':true," C(""),
      "spec.shareProcessNamespace: Invalid value: \"true\": ShareProcessNamespace and HostPID cannot both be enabled" },
    { NAME, "'hostUsers':false,'hostNetwork':true," C(""), "spec.hostNetwork: Forbidden: when `hostUsers` is false" },
    { NAME, "'hostUsers':false,'hostIPC':true," C(""), "spec.hostIPC: Forbidden: when `hostUsers` is false" },
    { NAME,
      "'hostUsers':false,'volumes':[{'name':'d','persistentVolumeClaim':{'claimName':'c'}}]," C(
          ",'volumeDevices':[{'name':'d','devicePath':'/d'}]"),
      "spec.containers[0].volumeDevices: Forbidden: when `hostUsers` is false" },
    { NAME,
      "'volumes':[{'name':'v'}]," C(",'volumeMounts':[{'name':'v','mountPath':'/a','subPath':'a','subPathExpr':'b'}]"),
      "spec.containers[0].volumeMounts[0].subPathExpr: Invalid value: \"b\": subPathExpr and subPath are mutually exclusive" },
    { NAME,
      "'volumes':[{'name':'v'}]," C(
          ",'volumeMounts':[{'name':'v','mountPath':'/a','mountPropagation':'Bidirectional'}]"),
      "spec.containers[0].volumeMounts[0].mountPropagation: Forbidden: Bidirectional mount propagation is available only to privileged containers" },
    { NAME, "'hostnameOverride':'Web'," C(""),
      "spec.hostnameOverride: Invalid value: \"Web\": a lowercase RFC 1123 subdomain must consist of lower case "
      "alphanumeric characters, '-' or '.', and must start and end with an alphanumeric character" },
    { NAME, "'hostnameOverride':'a123456789012345678901234567890123456789012345678901234567890.abc'," C(""),
      "spec.hostnameOverride: Too long: may not be more than 64 bytes" },
    { NAME, "'hostnameOverride':'a.b','hostNetwork':true," C(""),
      "spec.hostnameOverride: Forbidden: may not be specified when hostNetwork is true" },
    { NAME, "'hostnameOverride':'a.b','setHostnameAsFQDN':true," C(""),
      "spec.hostnameOverride: Forbidden: may not be specified when setHostnameAsFQDN is true" },
    { NAME, "'hostAliases':[{'ip':'1.2.3'}]," C(""),
      "spec.hostAliases[0].ip: Invalid value: \"1.2.3\": must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)" },
    { NAME, "'tolerations':[{'key':'a','operator':'Exists','value':'b'}]," C(""),
      "spec.tolerations[0].operator: Invalid value: \"b\": value must be empty when `operator` is 'Exists'" },
    { NAME ",'labels':{'app':'my app'}", C(""), NULL },
    { NAME ",'labels':{'Example.com/app':'a'}", C(""), NULL },
    { NAME, "'hostNetwork':true," C(",'ports':[{'containerPort':1,'hostPort':2}]"),
      "spec.containers[0].ports[0].hostPort: Invalid value: 2: must match `containerPort` when `hostNetwork` is true" },
};

FACT(refusals_have_the_api_servers_words)
{
    for (size_t i = 0; i < ARRAY_LEN(refused); i++) {
        AUTO(free) char *reported = validate(refused[i].metadata, refused[i].spec);
        if (!reported)
            fail_msg("taken: %s %s", refused[i].metadata, refused[i].spec);
        if (refused[i].message)
            assert_string_equal(reported, refused[i].message);
    }
}

FACT(valid_pods)
{
    static const struct {
        const char *metadata, *spec;
    } cases[] = {
        { NAME, C("") },
        { NAME ",'annotations':{'io.kubernetes.cri-o.ContainerType/app':'x'}", C("") },
        { "'name':'a-1.b-2.c','namespace':'kube-system'", C("") },
        { NAME, C(",'resources':{'limits':{'cpu':'1'},'requests':{'cpu':'1000m','memory':'1'}}") },
        { NAME, C(",'env':[{'name':'odd name!','value':'','valueFrom':{'fieldRef':{'fieldPath':'metadata.name'}}}]") },
        { NAME, "'volumes':[{'name':'v','hostPath':{'path':'/x','type':''}}]," C(
                    ",'volumeMounts':[{'name':'v','mountPath':'/x'}]") },
        { NAME, C(",'ports':[{'containerPort':65535,'hostPort':1,'protocol':'SCTP'}]") },
        { NAME, "'hostnameOverride':'a12345678901234567890123456789012345678901234567890123456789.abc'," C("") },
    };
    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *reported = validate(cases[i].metadata, cases[i].spec);
        if (reported)
            fail_msg("%s", reported);
    }
}
