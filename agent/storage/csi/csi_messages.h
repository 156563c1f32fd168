/* SPDX-License-Identifier: Apache-2.0 */
/* csi_messages.h - the messages of a driver's Node service, from csi.proto of the CSI specification. */
#pragma once

#include "base/protobuf.h"

#define CSI_TOPOLOGY_FIELDS(F) F(1, value, struct json_map, segments)
PROTOBUF_DECLARE(csi_topology, CSI_TOPOLOGY_FIELDS);

#define CSI_NODE_INFO_FIELDS(F)        \
    F(1, value, const char *, node_id) \
    F(2, value, int64_t, max_volumes)  \
    F(3, embed, csi_topology, topology)
PROTOBUF_DECLARE(csi_node_info, CSI_NODE_INFO_FIELDS);

enum csi_rpc_type {
    CSI_STAGE_UNSTAGE_VOLUME = 1,
    CSI_GET_VOLUME_STATS = 2,
    CSI_EXPAND_VOLUME = 3,
    CSI_RPC_SINGLE_NODE_MULTI_WRITER = 5,
    CSI_VOLUME_MOUNT_GROUP = 6,
};

#define CSI_ENUM_FIELDS(F) F(1, value, int32_t, type) /* NodeServiceCapability.RPC and VolumeCapability.AccessMode */
PROTOBUF_DECLARE(csi_enum, CSI_ENUM_FIELDS);

#define CSI_CAPABILITY_FIELDS(F) F(1, object, csi_enum, rpc)
PROTOBUF_DECLARE(csi_capability, CSI_CAPABILITY_FIELDS);

#define CSI_CAPABILITIES_FIELDS(F) F(1, objects, csi_capability, items)
PROTOBUF_DECLARE(csi_capabilities, CSI_CAPABILITIES_FIELDS);

enum csi_access {
    CSI_SINGLE_NODE_WRITER = 1,
    CSI_MULTI_NODE_READER_ONLY = 3,
    CSI_MULTI_NODE_MULTI_WRITER = 5,
    CSI_SINGLE_NODE_SINGLE_WRITER = 6,
    CSI_SINGLE_NODE_MULTI_WRITER = 7,
};

#define CSI_MOUNT_VOLUME_FIELDS(F)          \
    F(1, value, const char *, fs_type)      \
    F(2, values, const char *, mount_flags) \
    F(3, value, const char *, volume_mount_group)
PROTOBUF_DECLARE(csi_mount_volume, CSI_MOUNT_VOLUME_FIELDS);

#define CSI_VOLUME_CAPABILITY_FIELDS(F)   \
    F(1, object, protobuf_nothing, block) \
    F(2, object, csi_mount_volume, mount) \
    F(3, embed, csi_enum, access_mode)
PROTOBUF_DECLARE(csi_volume_capability, CSI_VOLUME_CAPABILITY_FIELDS);

/* This is an entry of a map<string, string> on the wire. Its value may contain NUL bytes. */
#define CSI_SECRET_FIELDS(F)       \
    F(1, value, const char *, key) \
    F(2, value, struct json_bytes, value)
PROTOBUF_DECLARE(csi_secret, CSI_SECRET_FIELDS);

#define CSI_STAGE_REQUEST_FIELDS(F)                \
    F(1, value, const char *, volume_id)           \
    F(2, value, struct json_map, publish_context)  \
    F(3, value, const char *, staging_target_path) \
    F(4, embed, csi_volume_capability, capability) \
    F(5, objects, csi_secret, secrets)             \
    F(6, value, struct json_map, volume_context)
PROTOBUF_DECLARE(csi_stage_request, CSI_STAGE_REQUEST_FIELDS);

#define CSI_PUBLISH_REQUEST_FIELDS(F)              \
    F(1, value, const char *, volume_id)           \
    F(2, value, struct json_map, publish_context)  \
    F(3, value, const char *, staging_target_path) \
    F(4, value, const char *, target_path)         \
    F(5, embed, csi_volume_capability, capability) \
    F(6, value, bool, readonly)                    \
    F(7, objects, csi_secret, secrets)             \
    F(8, value, struct json_map, volume_context)
PROTOBUF_DECLARE(csi_publish_request, CSI_PUBLISH_REQUEST_FIELDS);

/* NodeUnpublishVolume and NodeUnstageVolume have requests of the same shape. */
#define CSI_RELEASE_REQUEST_FIELDS(F)    \
    F(1, value, const char *, volume_id) \
    F(2, value, const char *, path)
PROTOBUF_DECLARE(csi_release_request, CSI_RELEASE_REQUEST_FIELDS);

#define CSI_CAPACITY_RANGE_FIELDS(F) F(1, value, int64_t, required_bytes)
PROTOBUF_DECLARE(csi_capacity_range, CSI_CAPACITY_RANGE_FIELDS);

#define CSI_EXPAND_REQUEST_FIELDS(F)                \
    F(1, value, const char *, volume_id)            \
    F(2, value, const char *, volume_path)          \
    F(3, embed, csi_capacity_range, capacity_range) \
    F(4, value, const char *, staging_target_path)  \
    F(5, embed, csi_volume_capability, capability)  \
    F(6, objects, csi_secret, secrets)
PROTOBUF_DECLARE(csi_expand_request, CSI_EXPAND_REQUEST_FIELDS);

#define CSI_STATS_REQUEST_FIELDS(F)        \
    F(1, value, const char *, volume_id)   \
    F(2, value, const char *, volume_path) \
    F(3, value, const char *, staging_target_path)
PROTOBUF_DECLARE(csi_stats_request, CSI_STATS_REQUEST_FIELDS);

enum csi_unit { CSI_BYTES = 1, CSI_INODES = 2 };

#define CSI_USAGE_FIELDS(F)         \
    F(1, value, int64_t, available) \
    F(2, value, int64_t, total)     \
    F(3, value, int64_t, used)      \
    F(4, value, int32_t, unit)
PROTOBUF_DECLARE(csi_usage, CSI_USAGE_FIELDS);

#define CSI_STATS_RESPONSE_FIELDS(F) F(1, objects, csi_usage, usage)
PROTOBUF_DECLARE(csi_stats_response, CSI_STATS_RESPONSE_FIELDS);
