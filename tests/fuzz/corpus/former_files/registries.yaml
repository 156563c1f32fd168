mirrors:
  r.example:
    endpoint:
      - "https://m.example:5000"
    rewrite:
      "^library/(.*)": "hub/$1"
configs:
  "m.example:5000":
    auth:
      username: user
      password: secret
    tls:
      ca_file: /etc/ca.crt
      insecure_skip_verify: true
