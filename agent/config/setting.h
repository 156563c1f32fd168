/* SPDX-License-Identifier: Apache-2.0 */
/* setting.h - the table of settings, parsing of their values, and findings about a configuration. Private to config/.
 * */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "config/config.h"

enum setting_kind {
    SETTING_STRING,      /* char * */
    SETTING_BOOL,        /* bool */
    SETTING_INT,         /* int64_t */
    SETTING_DURATION,    /* int64_t, milliseconds, from "1m30s" */
    SETTING_BYTES,       /* int64_t, from a quantity such as "10Mi" */
    SETTING_FRACTION,    /* double, above 0 and at most 1; 0 if it is not set */
    SETTING_STRINGS,     /* char **; a flag takes them separated by commas */
    SETTING_MAP,         /* struct config_map; a flag takes k=v,k=v */
    SETTING_TAINTS,      /* struct config_taints; a flag takes key[=value]:Effect,… */
    SETTING_GRACES,      /* struct config_graces; a flag takes priority=seconds,… */
    SETTING_NUMA_MEMORY, /* struct config_map; a flag takes 0:memory=1Gi,…;1:… */
    SETTING_KIND_NR,
};

/* The choices of a string that is a boolean for others, and NULL where it is not given. */
#define SETTING_MAYBE "true|false"

enum setting_document { DOC_NONE, DOC_KUBELET, DOC_OARSMAN };

struct setting {
    const char *flag; /* without dashes; NULL: none */
    enum setting_document document;
    const char *path; /* "authentication.x509.clientCAFile"; NULL: flag only */
    enum setting_kind kind;
    size_t offset;        /* in struct config */
    const char *fallback; /* default, as text; NULL: unset, empty or zero */
    int64_t min, max;     /* of numbers, in the value's unit */
    const char *choices;  /* "a|b"; NULL: any */
    bool explicit_zero;   /* 0, "", [] or {} in a KubeletConfiguration counts; elsewhere it means "not set", as tools
                             write it for the default */
    bool negative_is_max; /* of sizes: "-1" is no limit */
    bool is_path;         /* in a file: relative to the file's folder */
    bool has_paths;       /* The flag takes a path, or a list of paths, relative to the working directory. */
    bool of_lists;        /* a map whose values are lists, kept as "a, b"; its flag takes k:v,k:v */
    bool value_optional;  /* a map whose flag takes "k" for "k=" */
    bool last_counts;     /* a list of which only the last flag counts, as with a kubelet */
    bool flag_merges;     /* a map whose flag adds to the entries of the files */
    bool lenient;         /* an invalid value is a warning, because released agents start with any value */
    bool may_be_empty;    /* a bool for which "" means "not set", for the same reason */
    const char *help;
};

extern const struct setting settings[];
extern const size_t settings_len;

const struct setting *setting_by_flag(const char *flag, size_t len);
bool flag_is(const char *name, const char *flag, size_t len); /* flag may have '_' for '-' */
const struct setting *setting_by_path(enum setting_document document, const char *path);
extern const char *const setting_kind_names[SETTING_KIND_NR]; /* for people: "an integer" */

/* Replaces the value in c. err has only what was expected and given: the caller adds the place. */
int setting_set(const struct setting *s, struct config *c, const char *text, struct err *err);
/* Adds to lists and maps, and replaces any other value. */
int setting_append(const struct setting *s, struct config *c, const char *text, struct err *err);
/* Does "", 0 or 0s mean "not set"? On a command line that is so only where there is no such value. Pure */
bool setting_is_unset(const struct setting *s, const char *text, bool by_flag);
/* Parts of a value, as a document gives them: appends to a list, a map, or sets one member of the index-th
 * element (-ENOENT: there is no such member). */
void setting_add_item(const struct setting *s, struct config *c, const char *text);
int setting_add_pair(const struct setting *s, struct config *c, const char *key, const char *text, struct err *err);
int setting_add_member(const struct setting *s, struct config *c, size_t index, const char *member, const char *text,
                       struct err *err);
void setting_reset(const struct setting *s, struct config *c);       /* to empty */
void setting_set_default(const struct setting *s, struct config *c); /* of the table */
int duration_parse_ms(const char *text, int64_t *ret);               /* as Go writes them; finer parts are cut */
bool bool_parse(const char *text, bool *ret);                        /* false: none of the words that Go takes */

/* ---- findings.c: refusals and warnings ---- */

struct place {        /* of a setting */
    const char *name; /* of a file, or "--flag"; NULL: it is a default */
    size_t line;      /* 0: it is a flag, or the whole file */
};

/* Collected until everything is read, so that one run reports all of them. */
struct findings {
    struct finding {
        struct place at;
        char *text;
        bool refuses; /* else a warning */
    } * items;
    size_t len, cap;
    struct place *origins; /* of each setting's value */
    char **names;          /* owned, for places */
    int transient_error;   /* This is set if a file could not be read, and a retry may succeed. */
};

void findings_init(struct findings *f);
const char *findings_name(struct findings *f, const char *name); /* a copy that lives as long as f */
void findings_refuse(struct findings *f, struct place at, const char *fmt, ...) __attribute__((format(printf, 3, 4)));
void findings_warn(struct findings *f, struct place at, const char *fmt, ...) __attribute__((format(printf, 3, 4)));
/* About the setting whose member of c is given, at its origin. */
void findings_refuse_value(struct findings *f, const struct config *c, const void *member, const char *fmt, ...)
    __attribute__((format(printf, 4, 5)));
void findings_warn_value(struct findings *f, const struct config *c, const void *member, const char *fmt, ...)
    __attribute__((format(printf, 4, 5)));
/* Reports everything and frees it. -EINVAL: something is refused; err has all refusals in one line, and warn gets those
 * that do not fit. A transient error replaces -EINVAL. */
int findings_end(struct findings *f, const struct config_warn *warn, struct err *err);

/* document.c */
struct source {
    const char *name;   /* for messages */
    const char *folder; /* what relative paths start from; NULL: they stay */
    bool adds;          /* it is a drop-in, whose maps are merged with the existing ones */
};
void document_read(struct config *c, const struct source *source, const char *text, size_t len,
                   struct findings *findings);
/* api_server.c */
void api_server_settings_check(const struct config *c, struct findings *findings);
/* fit.c */
void feature_gates_check(const struct config *c, struct findings *findings);
/* pinning.c */
void pinning_settings_check(const struct config *c, struct findings *findings);
/* reserved_memory.c */
struct yaml_node;
int reserved_memory_parse_flag(const struct setting *s, struct config *c, const char *text, struct err *err);
int reserved_memory_parse_yaml(const struct setting *s, struct config *c, const struct yaml_node *list,
                               struct err *err);
int64_t reserved_memory_node(const struct config_pair *entry);
void reserved_memory_print(const struct config_map *reserved, struct buf *out);
/* validate.c */
void config_check(const struct config *c, struct findings *findings);
void kernel_check(const struct config *c, const char *proc_sys, struct findings *findings); /* protectKernelDefaults */

/* ---- unsupported.c: fields and flags of kubelets that are not honoured ---- */

/* The field that a flag stands for, or "--flag" where there is none; NULL: no kubelet had it. ret_alone: it is a
 * bool. */
const char *unsupported_by_flag(const char *flag, size_t len, bool *ret_alone);
bool unsupported_has(const char *field);
bool unsupported_below(const char *path); /* is there a field below it? */
const char *unsupported_path(size_t i);   /* of all rows; NULL: no more */
/* Refuses or warns of the values that are not honoured. */
void unsupported_check(const char *field, char *const *values, struct place at, struct findings *findings);
