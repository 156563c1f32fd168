/* SPDX-License-Identifier: Apache-2.0 */
/*
 * claim_link.c - where the volume of a claim is.
 *
 * The kubelet's layout names a directory after the PersistentVolume and its type, which the pod's spec does not
 * contain. So each claim has the symbolic link ROOT/pods/UID/claims/NAME, where NAME is the pod's name for the volume.
 * Containers, subPaths and statistics use that link. It leads to one of these:
 *
 *   local     ../volumes/kubernetes.io~local-volume/PV, or ../volumeDevices/… for a raw disk
 *   NFS       ../volumes/kubernetes.io~nfs/PV
 *   hostPath  the path on the node; nothing is mounted for it
 *   CSI       the path at which the driver has published the volume
 *
 * Earlier releases put every claim at volumes/kubernetes.io~local-volume/NAME. A pod that they have set up gets the
 * current layout in addition, and keeps the old entry until its teardown, because its containers refer to that path.
 */
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/effect.h"
#include "base/err.h"
#include "base/file.h"
#include "base/limits.h"
#include "base/mem.h"
#include "base/presence.h"
#include "base/str.h"
#include "decide/containers.h"
#include "k8s/persistent_volume.h"
#include "k8s/pod_index.h"
#include "kind.h"

#define LINKS_DIR "claims"

/* ---- paths; these functions are pure ---- */

char *claim_link_path(const struct volume_request *req, const struct k8s_volume *v)
{
    return xasprintf("%s/pods/%s/" LINKS_DIR "/%s", req->root_dir, req->pod->metadata.uid, v->name);
}

/* The pod's own NFS volumes and its PersistentVolumes share a directory, and their names are independent. */
static bool has_inline_nfs(const struct k8s_pod *pod, const char *name)
{
    const struct k8s_volume *volume = k8s_pod_find_volume(pod, name);

    return volume && volume->nfs;
}

static const char *volumes_dir_of(const struct volume_request *req, const struct k8s_volume *v)
{
    return pod_has_device(req->pod, v->name) ? "volumeDevices" : "volumes";
}

/* The result is relative to the pod's directory. */
static char *claim_relative_dir(const struct volume_request *req, const struct k8s_volume *v)
{
    const char *name = volume_shown_name(req, v);

    if (volume_nfs_of(req, v))
        return xasprintf("volumes/%s/%s%s", volume_nfs.folder, name, has_inline_nfs(req->pod, name) ? "~claim" : "");
    return xasprintf("%s/%s/%s", volumes_dir_of(req, v), volume_claim.folder, name);
}

char *claim_dir(const struct volume_request *req, const struct k8s_volume *v)
{
    AUTO(free) char *relative = claim_relative_dir(req, v);

    return xasprintf("%s/pods/%s/%s", req->root_dir, req->pod->metadata.uid, relative);
}

char *claim_dir_as_link_target(const struct volume_request *req, const struct k8s_volume *v)
{
    AUTO(free) char *relative = claim_relative_dir(req, v);

    return xasprintf("../%s", relative);
}

static char *claim_legacy_path(const struct volume_request *req, const struct k8s_volume *v)
{
    return xasprintf("%s/pods/%s/%s/%s/%s", req->root_dir, req->pod->metadata.uid, volumes_dir_of(req, v),
                     volume_claim.folder, v->name);
}

/* ---- reading links ---- */

/* Returns 1 if path is a link to target, or any link if target is NULL; otherwise 0 or an error. */
static int is_link_to(int dir_fd, const char *path, const char *target, struct err *err)
{
    char found[LIMIT_PATH_BYTES];
    const ssize_t len = readlinkat(dir_fd, path, found, sizeof(found) - 1);

    if (len < 0)
        return errno == ENOENT || errno == EINVAL ? 0 : err_errno(err, errno, "read the link %s", path);
    found[len] = '\0';
    return !target || str_eq(found, target);
}

int claim_is_linked(const struct volume_request *req, const struct k8s_volume *v, const char *target, struct err *err)
{
    AUTO(free) char *link = claim_link_path(req, v);
    AUTO(free) char *legacy = claim_legacy_path(req, v); /* This was a link for a CSI volume. */
    const int r = is_link_to(AT_FDCWD, link, target, err);

    return r == 0 ? is_link_to(AT_FDCWD, legacy, target, err) : r;
}

int claim_is_set_up(const struct volume_request *req, const struct k8s_volume *v, struct err *err)
{
    AUTO(free) char *legacy = claim_legacy_path(req, v);
    AUTO(free) char *dir = claim_dir(req, v);
    int r = claim_is_linked(req, v, NULL, err);

    if (r == 0)
        r = volume_is_mounted(req, dir, err);
    return r == 0 ? volume_is_mounted(req, legacy, err) : r;
}

/* ---- creating links ---- */

int claim_link_create(const struct volume_request *req, const struct k8s_volume *v, const char *target, struct err *err)
{
    AUTO(free) char *link = claim_link_path(req, v);
    const int linked = is_link_to(AT_FDCWD, link, target, err);

    if (linked != 0)
        return linked < 0 ? linked : 0;
    effect("link volume");
    if (path_mkdirs_parent(link, 0750, err) < 0)
        return err->code;
    if (path_unlink(link, err) < 0)
        return err->code;
    return symlink(target, link) < 0 ? err_errno(err, errno, "link %s", link) : 0;
}

struct link_search {
    const char *pods_dir, *own_uid, *target;
    struct err *err;
};

static int match_claim_link(int dir_fd, const char *name, void *user)
{
    const struct link_search *search = user;

    return is_link_to(dir_fd, name, search->target, search->err);
}

static int search_links_of_pod(int dir_fd, const char *uid, void *user)
{
    const struct link_search *search = user;
    AUTO(free) char *links = xasprintf("%s/%s/" LINKS_DIR, search->pods_dir, uid);
    const int presence = str_eq(uid, search->own_uid) ? PATH_ABSENT : path_presence(links, search->err);

    (void)dir_fd;
    if (presence != PATH_PRESENT)
        return presence < 0 ? presence : 0;
    return path_each(links, match_claim_link, user, search->err);
}

/* The lock makes the search and the new link one step. Its holder accesses no file system that can hang. */
int claim_link_create_exclusive(const struct volume_request *req, const struct k8s_volume *v, const char *target,
                                struct err *err)
{
    AUTO(free) char *pods_dir = xasprintf("%s/pods", req->root_dir);
    AUTO(close) int lock = open(pods_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct link_search search = { pods_dir, req->pod->metadata.uid, target, err };

    if (lock < 0)
        return err_errno(err, errno, "lock %s", pods_dir);
    if (flock(lock, LOCK_EX) < 0)
        return err_errno(err, errno, "lock %s", pods_dir);
    const int found = path_each(pods_dir, search_links_of_pod, &search, err);
    return found != 0 ? found : claim_link_create(req, v, target, err);
}
