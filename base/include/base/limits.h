/* SPDX-License-Identifier: Apache-2.0 */
/*
 * limits.h - everything that a peer could size, in one place: the bound, and what happens beyond it.
 * Kept in groups; a new limit goes into the group of the component that enforces it.
 */
#pragma once

#define KIB 1024ull
#define MIB (1024ull * KIB)
#define GIB (1024ull * MIB)

/* base */
#define LIMIT_LOOP_CALLBACK_MS   50         /* reported as slow */
#define LIMIT_PROC_CAPTURE_BYTES (64 * KIB) /* a child's captured output: the rest is dropped */
#define LIMIT_PROC_DRAIN_BYTES   (1 * MIB)  /* read of a pipe that outlives the child which it was made for */
#define LIMIT_PROC_DISCARDS      1024       /* pipes whose data is read and discarded: further ones are closed */
#define LIMIT_PROC_DISCARDS_EACH 64         /* the same for one container */
#define LIMIT_PATH_BYTES         4096
#define LIMIT_LOG_LINE_BYTES     (8 * KIB) /* cut */
#define LIMIT_WORKER_RUNTIME     9         /* jobs of a class that run at once: the rest waits */
#define LIMIT_WORKER_DISK        6
#define LIMIT_WORKER_READ        3
#define LIMIT_STUCK_CHILDREN     1024 /* killed, but blocked on a hung mount: the node is not ready */
#define LIMIT_TREE_OPEN_DIRS     64   /* folders held open while a tree is removed, however deep it is */

/* yaml: a document is refused beyond */
#define LIMIT_YAML_VALUES     1000000     /* in one document, what aliases stand for counted each time */
#define LIMIT_YAML_TREE_BYTES (128 * MIB) /* memory for one document */

/* json: decoding fails with the path of the place */
#define LIMIT_JSON_BYTES         (16 * MIB) /* one document */
#define LIMIT_JSON_DEPTH         64         /* nested objects and lists */
#define LIMIT_JSON_LIST          1000000    /* elements of one list or map; an API object of 1.5 MiB has fewer */
#define LIMIT_JSON_SCRATCH_BYTES (64 * MIB) /* elements of lists that are not complete yet */
#define LIMIT_JSON_ARENA_BYTES   (64 * MIB) /* A pod of 1.5 MiB in etcd can need 36 MiB, and 48 of scratch. */
#define LIMIT_JSON_UNKNOWN_PATHS 64         /* unknown fields whose paths are kept: further ones are only counted */

/* protobuf: decoding fails with the name of the field */
#define LIMIT_PROTOBUF_DEPTH 32 /* nested messages */

/* k8s-api client */
#define LIMIT_K8S_OBJECT_BYTES (10 * MIB)  /* one API object: etcd's 1.5 MiB can become 9 as JSON */
#define LIMIT_K8S_LIST_BYTES   (256 * MIB) /* one list answer, decoded item by item */
#define LIMIT_KUBECONFIG_BYTES (1 * MIB)

/* images: the defaults of the settings in struct rt_image_limits */
#define LIMIT_IMAGE_LAYER_BYTES          (1024 * GIB) /* compressed or not */
#define LIMIT_IMAGE_LAYER_ENTRIES        5000000
#define LIMIT_IMAGE_BLOBS                4096 /* layers of any kind */
#define LIMIT_IMAGE_DEFAULT_CONFIG_BYTES (32 * MIB)
#define LIMIT_IMAGE_PROGRESS_TIMEOUT_MS  300000

/* images: fixed */
#define LIMIT_IMAGE_MANIFEST_BYTES        (5 * MIB)              /* containerd and registries accept less */
#define LIMIT_IMAGE_CONFIG_BYTES          (64 * MIB)             /* the maximum of its setting */
#define LIMIT_IMAGE_ARENA_BYTES           (128 * MIB)            /* the decoded documents of one image */
#define LIMIT_IMAGE_LAYERS                500                    /* unpacked ones: as many as overlayfs stacks */
#define LIMIT_IMAGE_INDEX_DEPTH           8                      /* indexes that lead to indexes */
#define LIMIT_IMAGE_PATH_DEPTH            (LIMIT_PATH_BYTES / 2) /* components of a path in a layer */
#define LIMIT_IMAGE_TAR_HEADER_BYTES      (1 * MIB)              /* names and attributes of one entry, as in Go */
#define LIMIT_IMAGE_XATTR_BYTES           (64 * KIB)             /* one extended attribute, as in the kernel */
#define LIMIT_IMAGE_MOUNTS_BYTES          (64 * MIB)             /* /proc/self/mountinfo */
#define LIMIT_IMAGE_CA_BYTES              (1 * MIB)              /* certificates to trust for one registry */
#define LIMIT_IMAGE_GRANTS                512                    /* of one image; the oldest is dropped */
#define LIMIT_IMAGE_PRELOAD_ARCHIVES      1000
#define LIMIT_IMAGE_VERIFIERS             10
#define LIMIT_IMAGE_VERIFIER_OUTPUT_BYTES (32 * KIB)
#define LIMIT_IMAGE_REF_BYTES             512
#define LIMIT_IMAGE_AUTH_BYTES            (4 * MIB) /* credentials of one pull; JSON with credentials */

/* Mirrors, and their hosts.toml files */
#define LIMIT_HOSTS_FILE_BYTES (256 * KIB)
#define LIMIT_HOSTS            32 /* This includes the server. */
#define LIMIT_HOSTS_CAS        64 /* This and the next three limits apply to each host. */
#define LIMIT_HOSTS_CLIENTS    8
#define LIMIT_HOSTS_HEADERS    32
#define LIMIT_HOSTS_REWRITES   32
#define LIMIT_HOSTS_WARNINGS   16   /* Further warnings about the same file are dropped. */
#define LIMIT_REGISTRY_LOGINS  1024 /* This limits the redirect targets and token servers of one host. */
#define LIMIT_TOML_DEPTH       16   /* This limits the nesting of arrays and inline tables. */
#define LIMIT_TOML_VALUES      4096
#define LIMIT_CREDENTIALS_KEPT 1024 /* answers of one provider: the oldest is forgotten */

/* network */
#define LIMIT_NETWORK_RECORD_BYTES (2 * MIB)   /* what was made for one sandbox: the attachment fails */
#define LIMIT_NETWORK_PORTS        4096        /* host ports of one pod: the attachment fails */
#define LIMIT_NFT_BYTES            (32 * MIB)  /* one batch of rules, some 60 bytes a host port */
#define LIMIT_CNI_CONFIG_BYTES     (256 * KIB) /* a larger file in the configuration's folder is refused */
#define LIMIT_CNI_PLUGINS          64          /* in one chain */
#define LIMIT_CNI_RESULT_BYTES     (256 * KIB) /* what a plugin answers: more is an error */
#define LIMIT_CNI_MESSAGE_BYTES    (4 * KIB)   /* of a plugin's stderr */

/* pods */
#define LIMIT_POD_CONTAINERS     1000
#define LIMIT_POD_MANIFEST_BYTES (1 * MIB)
#define LIMIT_MANIFEST_BYTES     (64 * MIB) /* one file of a person: it is refused beyond */
#define LIMIT_MANIFEST_DOCUMENTS 20000      /* in it: what comes behind is refused */
#define LIMIT_STATIC_MANIFESTS   1000       /* files of one folder: further ones are left out */
#define LIMIT_POD_RECORD_BYTES   (4 * MIB)  /* record.json of one pod: refused beyond */

/* the agent's own configuration */
#define LIMIT_CONFIG_BYTES  (1 * MIB)
#define LIMIT_CONFIG_FIELDS 4096
#define LIMIT_CONFIG_DEPTH  32

/* environment and downward API */
#define LIMIT_ENV_VARS        65536
#define LIMIT_ENV_VALUE_BYTES (1 * MIB)
#define LIMIT_DOWNWARD_BYTES  (1 * MIB)

/* events */
#define LIMIT_DEVICE_PLUGINS 256  /* registered at once: further ones are refused */
#define LIMIT_EVENTS_QUEUE   1000 /* waiting to be sent: further ones stand in the log alone */
#define LIMIT_EVENTS_KNOWN   1024 /* remembered for counting up: the oldest is forgotten */

/* RLIMIT_NOFILE of a container, unless the node or the pod sets it */
#define LIMIT_CONTAINER_FILES_SOFT 1024
#define LIMIT_CONTAINER_FILES_HARD 524288

/* logs */
#define LIMIT_CONTAINER_LOG_RECORD_BYTES (16 * KIB) /* oarsman-run writes a longer line as several records */
#define LIMIT_CONTAINER_LOG_LINE_BYTES \
    (1 * MIB) /* a longer record is dropped when read; a longer line comes in parts */

/* wasm: finding the entry point of an image without mounting it */
#define LIMIT_WASM_LINKS   40    /* symbolic links on the way, as in the kernel: it counts as absent */
#define LIMIT_WASM_LOOKUPS 20000 /* of a name in a layer: the choice fails */

/* the HTTP server (base/httpd) */
#define LIMIT_HTTPD_STRANGERS  256         /* of one address, before it is known who they are: the oldest is closed */
#define LIMIT_HTTPD_HEAD_S     10          /* from connecting to the first complete request head: closed */
#define LIMIT_HTTPD_IDLE_S     120         /* a connection that sends nothing is closed */
#define LIMIT_HTTPD_STALL_S    14400       /* a reader of a long answer that takes nothing is cut off */
#define LIMIT_HTTPD_HEAD_BYTES (128 * KIB) /* line and headers of a request: 431 beyond */
/* A few requests at a time may have a larger head, such as that of an exec with a long command. */
#define LIMIT_HTTPD_LONG_HEAD_BYTES (2 * MIB) /* Go accepts 1 MiB. */
#define LIMIT_HTTPD_LONG_HEADS      64        /* Further requests get the ordinary limit. */

/* gRPC on unix sockets (base/grpc) */
#define LIMIT_GRPC_CONNECTIONS    64          /* of one socket: the idlest is closed, else further ones wait */
#define LIMIT_GRPC_STREAMS        64          /* calls of one connection at a time: the client waits */
#define LIMIT_GRPC_REQUEST_BYTES  (1 * MIB)   /* one request: ResourceExhausted beyond */
#define LIMIT_GRPC_HELD_BYTES     (4 * MIB)   /* likewise, the incomplete requests of one connection */
#define LIMIT_GRPC_ARENA_BYTES    (128 * MIB) /* likewise, what one call decodes and answers */
#define LIMIT_GRPC_REQUEST_S      30          /* from the head of a request to its end: DeadlineExceeded */
#define LIMIT_GRPC_STALL_S        120         /* a client that takes nothing of its answers is cut off */
#define LIMIT_GRPC_RESPONSE_BYTES (16 * MIB)  /* one message of a server that is asked: ResourceExhausted beyond */

/* plugins of the node (agent/machine/plugins, agent/storage/csi) */
#define LIMIT_PLUGINS              256 /* sockets in plugins_registry: further ones are left out, with a warning */
#define LIMIT_PLUGIN_SUBDIRS_DEPTH 8   /* Deeper subdirectories are not scanned. */
#define LIMIT_CSI_DATA_BYTES       (64 * KIB) /* vol_data.json of a volume: it cannot be taken away beyond */

/* the Container Runtime Interface (agent/server/cri_server) */
#define LIMIT_CRI_EXEC_BYTES (4 * MIB) /* each output of a command of ExecSync: the rest is dropped */

/* the scheduler's hooks */
#define LIMIT_HOOKS_BODY_BYTES  (4 * MIB) /* of a question, 20 bytes a node and a pod of 1.5 MiB at most: 413 beyond */
#define LIMIT_HOOKS_CONNECTIONS 64

/* the kubelet API server */
#define LIMIT_SERVER_CONNECTIONS 1024 /* to the kubelet API: the oldest stranger's is closed, else further ones wait */
#define LIMIT_SERVER_LOCAL       64   /* likewise, of /healthz and of the local socket each */
#define LIMIT_SERVER_PODS_BYTES  (256 * MIB)
#define LIMIT_AUTH_EXTRA_BYTES   (64 * KIB) /* what is told of a token's owner beside name and groups: it is nobody's */
#define LIMIT_AUTH_REVIEWS       64         /* tokens that the API server is asked about at a time: 429 beyond */
#define LIMIT_AUTH_REVIEWS_PEER  32         /* of one address */
#define LIMIT_AUTH_REVIEWS_DOUBTED \
    8 /* where one of its connection's tokens was nobody's: others of its address come first */
#define LIMIT_AUTH_CACHE        4096 /* answers kept of each kind: beyond, all are forgotten */
#define LIMIT_CERT_CHAIN        8
#define LIMIT_CERTIFICATE_BYTES (1 * MIB)
#define LIMIT_RESOLV_CONF_BYTES (256 * KIB) /* the node's: a larger one counts as none, with a warning */
#define LIMIT_HOSTS_BYTES       (8 * MIB)   /* likewise, /etc/hosts */

/* streams: exec, attach, port-forward */
#define LIMIT_STREAM_HEADERS       64         /* of one stream: the connection is closed */
#define LIMIT_STREAM_HEADERS_BYTES (64 * KIB) /* likewise, decompressed */
#define LIMIT_STREAM_FRAME_BYTES   (16 * KIB) /* a control frame of SPDY: likewise */
#define LIMIT_STREAM_CHANNELS      32768      /* open in one connection, two for each forwarded one: refused beyond */
#define LIMIT_STREAM_INPUT_BYTES   (64 * MIB) /* buffered in all channels of one connection: the client waits */
#define LIMIT_STREAM_PORTS         64         /* named by one request */
#define LIMIT_STREAM_CREATION_S    30         /* for a client to open the streams that it has announced: closed */
#define LIMIT_STREAM_SILENCE_S     14400      /* nothing goes either way: closed */
#define LIMIT_STREAM_FAREWELL_S    900        /* once a side has ended: for the other to take what is left */
#define LIMIT_ATTACH_CLIENTS       16         /* of one container: further ones get an error */
#define LIMIT_ATTACH_STALL_S       600        /* a container waits so long for a client that reads nothing */

/* containers (runtimes/containers/oci, runtimes/containers/sandbox) */
#define LIMIT_CONTAINER_SPEC_BYTES      (8 * MIB)  /* config.json: creation fails */
#define LIMIT_CONTAINER_GROUPS          65536      /* of a user, as in the kernel: creation fails */
#define LIMIT_CONTAINER_USER_FILE_BYTES (16 * MIB) /* an image's /etc/passwd and /etc/group: creation fails */
#define LIMIT_CONTAINER_DEVICES         4096       /* of one container: creation fails */
#define LIMIT_SECCOMP_PROFILE_BYTES     (1 * MIB)  /* a localhost profile: creation fails */
#define LIMIT_POD_FILE_BYTES            (4 * MIB)  /* resolv.conf: the sandbox fails */

#define LIMIT_PLACE_LINKS 40 /* on the way to a mount point, as in the kernel: creation fails */

/* Wasm guests */
#define LIMIT_WASM_DIRS             1024      /* preopened directories of one guest: creation fails */
#define LIMIT_WASM_FILES            65536     /* open in one guest */
#define LIMIT_WASM_STORES_BYTES     (1 * GIB) /* in memory, for a container without a memory limit: writes fail */
#define LIMIT_WASM_HTTP_REQUESTS    128       /* handled at a time: others wait */
#define LIMIT_WASM_HTTP_CONNECTIONS 1024      /* served at a time: others wait */
#define LIMIT_WASM_HTTP_THREADS     4         /* that serve one handler */
#define LIMIT_WASM_HTTP_GRACE_MS    60000     /* for a handler whose client has left: it is cancelled */
#define LIMIT_WASM_HTTP_STALL_MS    120000    /* for a client to accept more of a response: closed */
#define LIMIT_WASM_HTTP_HEADER_MS   30000     /* for a client to send the head of a request: closed */
/* Wasm modules: a module beyond one of these is refused, in words */
#define LIMIT_WASM_MODULE_BYTES      (256 * MIB)
#define LIMIT_WASM_IMPORTS           4096 /* of one module */
#define LIMIT_WASM_EXPORTS           4096
#define LIMIT_WASM_NAME_BYTES        (4 * KIB)   /* of one import or export */
#define LIMIT_WASM_NAMES_BYTES       (256 * KIB) /* of all: they are kept in memory while the module is in use */
#define LIMIT_WASM_SCAN_BYTES        (2 * MIB)   /* memory for reading them */
#define LIMIT_WASM_DESCRIPTION_BYTES (2 * MIB)   /* what is written down about a compiled module, as JSON */
#define LIMIT_WASM_TOML_BYTES        (1 * MIB)   /* A larger spin.toml is rejected. */
#define LIMIT_WASM_TOML_DEPTH        32          /* A spin.toml with deeper nesting is rejected. */
#define LIMIT_WASM_ARTIFACT_BYTES    (512 * MIB) /* compiled code */
#define LIMIT_WASM_COMPILE_BYTES     (1 * GIB)   /* memory of one compilation: it is ended */
#define LIMIT_WASM_COMPILE_MS        120000      /* likewise */
#define LIMIT_WASM_COMPILE_THREADS   4           /* of one compilation */
#define LIMIT_WASM_COMPILATIONS      4           /* at once: the rest waits */
#define LIMIT_WASM_COMPILE_LARGE     2           /* of these of large modules */
#define LIMIT_WASM_COMPILE_TENANT    3           /* of these for one namespace */
#define LIMIT_WASM_SMALL_BYTES       (2 * MIB)   /* a module above it is a large one */
#define LIMIT_WASM_KNOWN_MODULES     128  /* kept verified and open: the one not used for longest is verified anew */
#define LIMIT_WASM_KNOWN_FAILURES    1024 /* the oldest is forgotten */
