{{- /* SPDX-License-Identifier: Apache-2.0 */}}
{{- /* Each placeholder is an ordinary pod of the host, and lends its address to one pod of the virtual node. */}}
{{- if include "oarsman.placeholders" . }}
{{- range $index := until (int .Values.nodes) }}
{{- $name := printf "%s-%d" $.Release.Name $index }}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: "{{ $name }}-placeholder"
  namespace: "{{ $.Release.Namespace }}"
spec:
  replicas: {{ include "oarsman.placeholderCount" $ }}
  strategy: { type: Recreate } # A rolling update would restart a pod of the node several times.
  selector:
    matchLabels: { app.kubernetes.io/name: oarsman-placeholder, app.kubernetes.io/instance: "{{ $name }}" }
  template:
    metadata:
      labels:
        app.kubernetes.io/name: oarsman-placeholder
        app.kubernetes.io/instance: "{{ $name }}"
        # The proxy of a service mesh would be cut off, because all traffic goes to the pod with the address.
        istio.io/dataplane-mode: none
        sidecar.istio.io/inject: "false"
      annotations:
        linkerd.io/inject: disabled
        {{- include "oarsman.autoscalerAnnotations" $ | trim | nindent 8 }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 150 # A placeholder waits until the pod with its address has stopped.
      {{- with $.Values.priorityClassName }}
      priorityClassName: {{ toJson . }}
      {{- end }}
      {{- with $.Values.imagePullSecrets }}
      imagePullSecrets: {{ toJson . }}
      {{- end }}
      {{- with $.Values.placement.nodeSelector }}
      nodeSelector: {{ toJson . }}
      {{- end }}
      {{- with $.Values.placement.tolerations }}
      tolerations: {{ toJson . }}
      {{- end }}
      affinity:
        {{- /* After a change of the placement, they must not join the old outer pod while it terminates. */}}
        {{- with $.Values.placement.matchExpressions }}
        nodeAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            nodeSelectorTerms: [{ matchExpressions: {{ toJson . }} }]
        {{- end }}
        podAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: { app.kubernetes.io/name: oarsman-virtual-node, app.kubernetes.io/instance: "{{ $name }}" }
      containers:
        - name: placeholder
          image: "{{ $.Values.image.repository }}:{{ $.Values.image.tag | default $.Chart.AppVersion }}"
          imagePullPolicy: {{ $.Values.image.pullPolicy }}
          command: [oarsman, placeholder, /run/placeholders]
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
            readOnlyRootFilesystem: true
            seccompProfile: { type: RuntimeDefault }
            seLinuxOptions: { type: spc_t } # SELinux denies other types the socket in the host's directory.
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            limits: { memory: 32Mi }
            requests: { cpu: 1m, memory: 4Mi }
          volumeMounts: [{ name: sockets, mountPath: /run/placeholders }]
      volumes:
        - { name: sockets, hostPath: { path: "/run/oarsman-virtual-node/{{ $name }}", type: DirectoryOrCreate } }
{{- end }}
{{- end }}
