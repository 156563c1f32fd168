# SPDX-License-Identifier: Apache-2.0
# Valid objects of each kind that the reader handles. Mutations also move fields and values between them.
apiVersion: v1
kind: Pod
metadata:
  name: metadata
  labels: {app: web, example.com/tier: A_b.c}
  annotations:
    Example.COM/key: any text
    controller.kubernetes.io/pod-deletion-cost: "-5"
    seccomp.security.alpha.kubernetes.io/pod: localhost/a.json
    container.apparmor.security.beta.kubernetes.io/c: runtime/default
  finalizers: [example.com/keep, orphan]
  ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: r, uid: u, controller: true}]
spec:
  restartPolicy: Never
  terminationGracePeriodSeconds: -1
  activeDeadlineSeconds: 60
  hostname: h
  subdomain: s
  nodeName: n1
  dnsPolicy: None
  dnsConfig: {nameservers: [10.0.0.10], searches: [_a.example.com.], options: [{name: ndots, value: "2"}]}
  hostAliases: [{ip: "2001:db8::1", hostnames: [a.example.com]}]
  readinessGates: [{conditionType: example.com/ready}]
  imagePullSecrets: [{name: pull}]
  containers: [{name: c, image: "busybox:1", imagePullPolicy: Never, terminationMessagePolicy: File}]
---
apiVersion: v1
kind: Pod
metadata: {name: environment}
spec:
  hostnameOverride: a.example.com
  volumes: [{name: v, emptyDir: {medium: Memory, sizeLimit: 1Mi}}]
  containers:
  - name: c
    image: busybox
    command: [sh, -c]
    args: [date]
    workingDir: /tmp
    tty: true
    envFrom: [{prefix: A_, configMapRef: {name: m, optional: true}}, {secretRef: {name: s}}]
    env:
    - {name: A, value: a}
    - {name: B, valueFrom: {fieldRef: {apiVersion: v1, fieldPath: spec.host}}}
    - {name: C, valueFrom: {fieldRef: {fieldPath: "metadata.annotations['A.b/c']"}}}
    - {name: D, valueFrom: {resourceFieldRef: {resource: limits.memory, divisor: 1Mi}}}
    - {name: E, valueFrom: {configMapKeyRef: {name: m, key: k}}}
    - {name: F, valueFrom: {secretKeyRef: {name: s, key: k}}}
    - {name: G, valueFrom: {fileKeyRef: {volumeName: v, path: env, key: K}}}
---
apiVersion: v1
kind: Pod
metadata: {name: probes}
spec:
  hostNetwork: true
  initContainers:
  - {name: init, image: busybox, ports: [{containerPort: 80}]}
  - {name: sidecar, image: busybox, restartPolicy: Always, startupProbe: {grpc: {port: 9000}, failureThreshold: 9}}
  containers:
  - name: c
    image: busybox
    restartPolicy: Never
    restartPolicyRules: [{action: Restart, exitCodes: {operator: In, values: [42]}}]
    ports: [{name: http, containerPort: 80, hostPort: 80, protocol: TCP}, {containerPort: 53, protocol: UDP}]
    livenessProbe:
      httpGet: {path: /, port: http, scheme: HTTPS, httpHeaders: [{name: X-A, value: b}]}
      terminationGracePeriodSeconds: 5
    readinessProbe: {tcpSocket: {port: 80}, periodSeconds: 1, successThreshold: 2}
    lifecycle: {postStart: {exec: {command: [date]}}, preStop: {sleep: {seconds: 30}}}
---
apiVersion: v1
kind: Pod
metadata: {name: resources}
spec:
  resources: {limits: {cpu: 2, memory: 4Gi}, requests: {cpu: 1}}
  resourceClaims: [{name: gpu, resourceClaimName: g}, {name: nic, resourceClaimTemplateName: t}]
  containers:
  - name: c
    image: busybox
    resizePolicy: [{resourceName: memory, restartPolicy: RestartContainer}, {resourceName: cpu, restartPolicy: NotRequired}]
    resources:
      limits: {cpu: 0.0011, memory: 1.2Gi, ephemeral-storage: 1G}
      requests: {cpu: 2m, memory: 64m}
      claims: [{name: gpu, request: a}, {name: nic}]
  - name: d
    image: busybox
    resources: {limits: {cpu: 500m, example.com/gpu: 1, hugepages-2Mi: 4Mi}, requests: {example.com/gpu: 1}}
---
apiVersion: v1
kind: Pod
metadata: {name: security}
spec:
  os: {name: linux}
  hostUsers: false
  shareProcessNamespace: true
  securityContext:
    runAsUser: 1000
    fsGroup: 1000
    fsGroupChangePolicy: OnRootMismatch
    supplementalGroups: [5]
    supplementalGroupsPolicy: Strict
    seLinuxChangePolicy: Recursive
    seccompProfile: {type: Localhost, localhostProfile: ""}
    sysctls: [{name: net.ipv4.tcp_syncookies, value: "1"}, {name: kernel/shmmax, value: "1"}]
  containers:
  - name: c
    image: busybox
    securityContext:
      runAsGroup: 0
      procMount: Unmasked
      allowPrivilegeEscalation: false
      capabilities: {add: [NET_ADMIN], drop: [ALL]}
      appArmorProfile: {type: Localhost, localhostProfile: p}
      seccompProfile: {type: RuntimeDefault}
---
apiVersion: v1
kind: Pod
metadata: {name: mounts}
spec:
  hostPID: true
  hostIPC: true
  volumes:
  - {name: host, hostPath: {path: /tmp, type: Directory}}
  - {name: disk, persistentVolumeClaim: {claimName: c}}
  - {name: nfs, nfs: {server: s, path: /export}}
  - {name: csi, csi: {driver: Disk.example.com, volumeAttributes: {a: b}, nodePublishSecretRef: {name: s}}}
  - {name: image, image: {reference: busybox, pullPolicy: Always}}
  - name: scratch
    ephemeral:
      volumeClaimTemplate:
        metadata: {labels: {a: b}}
        spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
  containers:
  - name: c
    image: busybox
    securityContext: {privileged: true}
    volumeDevices: [{name: disk, devicePath: /dev/disk}]
    volumeMounts:
    - {name: host, mountPath: "/devices/0000:3b:00.0", subPath: a, mountPropagation: Bidirectional}
    - {name: nfs, mountPath: /nfs, subPathExpr: $(A), readOnly: true, recursiveReadOnly: Enabled}
---
apiVersion: v1
kind: Pod
metadata: {name: files}
spec:
  containers: [{name: c, image: busybox}]
  volumes:
  - {name: map, configMap: {name: m, defaultMode: 420, items: [{key: k, path: a/b, mode: 256}]}}
  - {name: secret, secret: {secretName: s, defaultMode: 256}}
  - name: pod
    downwardAPI:
      items:
      - {path: labels, fieldRef: {fieldPath: metadata.labels}}
      - {path: cpu, resourceFieldRef: {containerName: c, resource: requests.cpu, divisor: 1m}}
  - name: all
    projected:
      sources:
      - configMap: {name: m, items: [{key: k, path: m}]}
      - secret: {name: s, items: [{key: k, path: s}]}
      - serviceAccountToken: {path: token, expirationSeconds: 600}
      - clusterTrustBundle: {signerName: example.com/a, labelSelector: {}, path: ca}
      - podCertificate: {signerName: example.com/a, keyType: ED25519, keyPath: key, maxExpirationSeconds: 3600}
---
apiVersion: v1
kind: Pod
metadata: {name: scheduling, labels: {app: a}}
spec:
  containers: [{name: c, image: busybox}]
  nodeSelector: {disk: ssd}
  schedulingGates: [{name: example.com/wait}]
  tolerations: [{key: a, value: b, effect: NoExecute, tolerationSeconds: 5}, {operator: Exists}]
  topologySpreadConstraints:
  - {maxSkew: 1, minDomains: 2, topologyKey: zone, whenUnsatisfiable: DoNotSchedule, nodeTaintsPolicy: Honor}
  affinity:
    nodeAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        nodeSelectorTerms:
        - matchExpressions: [{key: cores, operator: Gt, values: ["1"]}]
          matchFields: [{key: metadata.name, operator: In, values: [n1]}]
      preferredDuringSchedulingIgnoredDuringExecution:
      - {weight: 1, preference: {matchExpressions: [{key: a, operator: Exists}]}}
    podAntiAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
      - weight: 100
        podAffinityTerm: {topologyKey: zone, namespaces: [a], labelSelector: {matchLabels: {b: c}}, matchLabelKeys: [app]}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: map}
immutable: true
data: {a.conf: "one\ntwo\n", B: "1"}
binaryData: {c: aGk=}
---
apiVersion: v1
kind: Secret
metadata: {name: tls}
type: kubernetes.io/tls
data: {tls.crt: aGk=, list: [104, 105]}
stringData: {tls.key: k}
---
apiVersion: v1
kind: Secret
metadata: {name: pull}
type: kubernetes.io/dockerconfigjson
stringData: {.dockerconfigjson: '{"auths": {}}'}
---
apiVersion: v1
kind: Service
metadata: {name: balancer}
spec:
  type: LoadBalancer
  selector: {app: a}
  ports: [{name: a, port: 80, targetPort: http, appProtocol: http}, {name: b, port: 53, protocol: UDP, nodePort: 30053}]
  externalIPs: [192.0.2.1]
  externalTrafficPolicy: Local
  internalTrafficPolicy: Cluster
  loadBalancerClass: example.com/a
  loadBalancerSourceRanges: [192.0.2.0/24]
  sessionAffinity: ClientIP
  sessionAffinityConfig: {clientIP: {timeoutSeconds: 60}}
  trafficDistribution: PreferSameZone
---
apiVersion: v1
kind: Service
metadata: {name: headless}
spec: {clusterIP: None, clusterIPs: [None], ipFamilies: [IPv4], ipFamilyPolicy: SingleStack, selector: {app: a}}
---
apiVersion: v1
kind: Service
metadata: {name: alias}
spec: {type: ExternalName, externalName: example.com.}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: claim}
spec:
  accessModes: [ReadWriteOncePod]
  volumeMode: Block
  storageClassName: fast
  resources: {requests: {storage: 1Gi}}
  selector: {matchExpressions: [{key: a, operator: NotIn, values: [b]}]}
  dataSource: {kind: PersistentVolumeClaim, name: other}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: local}
spec:
  capacity: {storage: 1Gi}
  accessModes: [ReadWriteOnce, ReadOnlyMany]
  persistentVolumeReclaimPolicy: Retain
  local: {path: /mnt}
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: a, operator: In, values: [b]}]}]}}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: csi}
spec:
  capacity: {storage: 1Gi}
  accessModes: [ReadWriteMany]
  csi: {driver: disk.example.com, volumeHandle: h, controllerExpandSecretRef: {name: s, namespace: a}}
---
apiVersion: node.k8s.io/v1
kind: RuntimeClass
metadata: {name: class}
handler: crun
overhead: {podFixed: {cpu: 10m}}
scheduling: {nodeSelector: {a: b}, tolerations: [{key: a, operator: Exists, effect: NoSchedule}]}
---
apiVersion: v1
kind: ReplicationController
metadata: {name: controller}
spec:
  replicas: 2
  selector: {app: a}
  template: {metadata: {labels: {app: a}}, spec: {containers: [{name: c, image: busybox}]}}
---
apiVersion: apps/v1
kind: ReplicaSet
metadata: {name: replicas}
spec:
  minReadySeconds: 1
  selector: {matchExpressions: [{key: app, operator: In, values: [a]}]}
  template: {metadata: {labels: {app: a}}, spec: {containers: [{name: c, image: busybox}]}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: deployment}
spec:
  replicas: 0
  revisionHistoryLimit: 1
  progressDeadlineSeconds: 60
  strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 25%, maxUnavailable: 0}}
  selector: {matchLabels: {app: a}}
  template:
    metadata: {labels: {app: a}, annotations: {Example.COM/key: a}}
    spec:
      serviceAccountName: app
      priorityClassName: high
      runtimeClassName: class
      preemptionPolicy: Never
      containers: [{name: c, image: busybox}]
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: daemon}
spec:
  updateStrategy: {type: RollingUpdate, rollingUpdate: {maxUnavailable: 10%}}
  selector: {matchLabels: {app: a}}
  template: {metadata: {labels: {app: a}}, spec: {containers: [{name: c, image: busybox}]}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: set}
spec:
  serviceName: db
  podManagementPolicy: Parallel
  ordinals: {start: 1}
  updateStrategy: {type: RollingUpdate, rollingUpdate: {partition: 1, maxUnavailable: 2}}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete}
  selector: {matchLabels: {app: a}}
  volumeClaimTemplates: [{metadata: {name: v}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]
  template:
    metadata: {labels: {app: a}}
    spec:
      volumes: [{name: v, persistentVolumeClaim: {claimName: ""}}]
      containers: [{name: c, image: busybox, volumeMounts: [{name: v, mountPath: /v}]}]
---
apiVersion: batch/v1
kind: Job
metadata: {name: indexed}
spec:
  completionMode: Indexed
  completions: 6
  parallelism: 2
  backoffLimitPerIndex: 1
  maxFailedIndexes: 2
  podReplacementPolicy: Failed
  managedBy: example.com/queue
  successPolicy: {rules: [{succeededIndexes: "0,2-4", succeededCount: 2}]}
  podFailurePolicy:
    rules:
    - {action: FailIndex, onExitCodes: {containerName: c, operator: In, values: [1, 42]}}
    - {action: Ignore, onPodConditions: [{type: DisruptionTarget, status: "True"}]}
  template: {spec: {restartPolicy: Never, containers: [{name: c, image: busybox}]}}
---
apiVersion: batch/v1
kind: Job
metadata: {name: manual}
spec:
  manualSelector: true
  selector: {matchLabels: {app: a}}
  ttlSecondsAfterFinished: 0
  template: {metadata: {labels: {app: a}}, spec: {restartPolicy: OnFailure, containers: [{name: c, image: busybox}]}}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: cron}
spec:
  schedule: "*/5 1-3,7 ? jan MON"
  timeZone: Etc/UTC
  concurrencyPolicy: Forbid
  startingDeadlineSeconds: 10
  failedJobsHistoryLimit: 0
  jobTemplate:
    spec: {backoffLimit: 1, template: {spec: {restartPolicy: Never, containers: [{name: c, image: busybox}]}}}
