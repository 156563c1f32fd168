/* SPDX-License-Identifier: Apache-2.0 */
#include "manual.h"

#include "base/buf.h"
#include "base/mem.h"
#include "base/str.h"
#include "command.h"
#include "config/config.h"

static const char manual_head[] = ".\\\" -*- coding: UTF-8 -*-\n"
                                  ".TH OARSMAN 8 \"\" oarsman\n.nh\n.ad l\n"
                                  ".SH NAME\noarsman \\- a Kubernetes node agent\n"
                                  ".SH SYNOPSIS\n.B oarsman\n.I COMMAND\n[\\fIARGUMENT\\fR...]\n"
                                  ".SH DESCRIPTION\n"
                                  "oarsman replaces the kubelet, the container runtime daemon and the shims.\n"
                                  "It runs pods as OCI containers, as WebAssembly modules, or as both in one pod.\n"
                                  "Commands that work with pods must be run as root.\n"
                                  ".SH COMMANDS\n";

static const char manual_settings[] =
    ".SH SETTINGS\nA node's settings are flags of\n.B oarsman agent\nand fields of the file given with\n"
    ".BR \\-\\-config .\nThat file contains a KubeletConfiguration, an OarsmanConfiguration, or both.\n"
    "Flags take precedence.\n";

static const char manual_files[] =
    ".SH FILES\n"
    ".TP\n/etc/oarsman/config.yaml\nthe node's configuration\n"
    ".TP\n/etc/default/oarsman\nthe flags (OARSMAN_FLAGS) and the environment of the service\n"
    ".TP\n/etc/kubernetes/kubelet.conf\nthe node's kubeconfig\n"
    ".TP\n/var/lib/kubelet\nvolumes, certificates and plugin sockets\n"
    ".TP\n/var/lib/oarsman\nimages, writable layers and pod records\n"
    ".TP\n/run/oarsman\nthe state of sandboxes and containers\n"
    ".TP\n/var/log/pods\ncontainer logs\n";

static const char manual_tail[] =
    ".SH INTERNAL PROGRAMS\n"
    "The agent starts these programs from its own directory. Their arguments are not a stable interface.\n"
    ".SS oarsman\\-run [OPTION...] create|start|state|kill|delete|exec ID\n"
    "runs containers from OCI bundles; see oarsman\\-run(8)\n"
    ".TP\n.B \\-\\-root DIR\ndirectory for container state\n"
    ".TP\n.B \\-\\-log FILE\nalso append errors to this file\n"
    ".TP\n.B \\-\\-log\\-format text|json\nformat of that file\n"
    ".TP\n.B \\-b, \\-\\-bundle DIR\ncreate: the bundle directory\n"
    ".TP\n.B \\-\\-pid\\-file FILE\ncreate: write the pid of the main process to this file\n"
    ".TP\n.B \\-\\-console\\-socket SOCKET\nUnix socket that receives the master of the terminal\n"
    ".TP\n.B \\-\\-process FILE\nexec: the process, as in config.json\n"
    ".TP\n.B \\-f, \\-\\-force\ndelete: kill the container first if it is running\n"
    ".TP\n.B \\-\\-all\nkill: accepted for compatibility\n"
    ".TP\n.B \\-v, \\-\\-version\nprint the version\n"
    ".TP\n.B \\-h, \\-\\-help\nprint the help\n"
    ".SS oarsman\\-wasm [OPTION...] create|start|state|kill|delete ID\n"
    "runs WebAssembly modules from OCI bundles; see oarsman\\-wasm(8).\n"
    "It has the options of oarsman\\-run except \\-\\-process, and this one:\n"
    ".TP\n.B \\-\\-cache DIR\ndirectory for compiled modules\n"
    ".SS oarsman\\-wasm\\-db\n"
    "is oarsman\\-wasm with database clients, and has the same options\n"
    ".SS oarsman\\-wasm\\-compile [OPTION...] <MODULE >CODE\n"
    "compiles a WebAssembly module in a sandbox\n"
    ".TP\n.B \\-\\-text\nalso accept the text format\n"
    ".TP\n.B \\-\\-role ROLE\nplain (the default), spin\\-http, spin\\-wagi or spin\\-command\n"
    ".TP\n.B \\-\\-describe FD\nwrite a JSON description of the module to this file descriptor\n"
    ".TP\n.B \\-\\-memory BYTES\nmemory limit of the compiler; 0 means no limit\n"
    ".TP\n.B \\-\\-toml\\-to\\-json\nconvert TOML to JSON instead of compiling\n"
    ".TP\n.B \\-\\-version\nprint the engine's version and settings\n"
    ".SS oarsman\\-pull\n"
    "talks to the registries for one image pull, in a sandbox\n"
    ".SS oarsman\\-manifest\n"
    "reads one manifest or image configuration, in a sandbox\n"
    ".SS oarsman\\-unpack [OPTION...] [LOWER...] <LAYER >RESULT\n"
    "extracts an image layer into the working directory, in a sandbox.\n"
    "LOWER are the directories of the lower layers, nearest first.\n"
    ".TP\n.B \\-\\-max\\-bytes N\nlimit for the uncompressed size\n"
    ".TP\n.B \\-\\-max\\-entries N\nlimit for the number of archive entries\n"
    ".TP\n.B \\-\\-digest sha256|sha512\ndigest algorithm (default sha256)\n"
    ".TP\n.B \\-\\-inflate isal|zlib\ngzip decompressor (default isal)\n"
    ".TP\n.B \\-\\-format directory|erofs\nwith erofs, write the input of oarsman\\-erofs to descriptors 4 and 5\n"
    ".TP\n.B \\-\\-below arguments|socket\nwith socket, receive the lower layers on descriptor 3\n"
    ".SS oarsman\\-erofs\n"
    "writes the EROFS metadata of a layer, and takes no arguments\n"
    ".SS oarsman\\-dns DOMAIN RESOLV\\-CONF POD\\-ADDRESS POD\\-PORT [OWN\\-ADDRESS...] <ZONE\n"
    "answers the pods' DNS queries after a reboot without the API server, in a sandbox\n"
    ".SS oarsman\\-pause DIR net|\\- ipc|\\- uts|\\- user|\\- [LABEL]\n"
    "is PID 1 of a pod with shareProcessNamespace.\n"
    "It joins the named namespaces in DIR/ns; \\- skips one. LABEL is its SELinux label.\n"
    ".SH SEE ALSO\n.BR oarsman\\-hooks (8),\n.BR oarsman\\-install (8),\n.BR oarsman\\-run (8),\n"
    ".BR oarsman\\-wasm (8)\n";

static void manual_put_line(struct buf *out, const char *markup, const char *text)
{
    buf_puts(out, markup);
    config_put_roff(out, text);
    buf_puts(out, "\\fR\n");
}

/* An indented line is a list item, in which two spaces separate the term from its description. */
static void manual_put_about(struct buf *out, const char *about)
{
    AUTO(strv_free) char **lines = strv_split(about, '\n');

    buf_puts(out, ".PP\n");
    for (char **line = lines; *line; line++) {
        char *gap = str_has_prefix(*line, "  ") ? strstr(*line + 2, "  ") : NULL;
        const char *text = gap ? gap + strspn(gap, " ") : *line;
        if (gap) {
            *gap = '\0';
            manual_put_line(out, ".TP\n\\fB", *line + 2);
        }
        manual_put_line(out, "", text);
    }
}

static void manual_put_command(struct buf *out, const struct command *c)
{
    AUTO(free) char *usage = xasprintf("oarsman %s %s", c->name, c->arguments);

    manual_put_line(out, ".SS ", usage);
    manual_put_line(out, "", c->summary);
    if (c->about)
        manual_put_about(out, c->about);
    for (const struct command_option *o = c->options; o && o->word; o++) {
        AUTO(free) char *syntax = command_option_syntax(o);
        manual_put_line(out, ".TP\n\\fB", syntax + strspn(syntax, " "));
        manual_put_line(out, "", o->help);
    }
    if (c->takes_settings)
        buf_puts(out, ".PP\nThis command accepts the flags under SETTINGS.\n");
    if (c->examples)
        buf_puts(out, ".TP\nExamples:\n");
    for (const char *const *example = c->examples; example && *example; example++)
        manual_put_line(out, example == c->examples ? "" : ".br\n", *example);
}

void manual_print(struct buf *out)
{
    buf_puts(out, manual_head);
    for (const struct command *const *c = commands; *c; c++)
        manual_put_command(out, *c);
    buf_puts(out, manual_settings);
    config_print_manual(out);
    buf_puts(out, manual_files);
    buf_puts(out, manual_tail);
}
