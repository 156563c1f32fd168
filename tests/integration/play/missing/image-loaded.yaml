# What people play after `docker save app | oarsman image load -`.
# expected: the image is present: `imagePullPolicy: IfNotPresent` uses it.
apiVersion: v1
kind: Pod
metadata: {name: loaded}
spec: {containers: [{name: c, image: "busybox:1", imagePullPolicy: Always}]}
