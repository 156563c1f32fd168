/* SPDX-License-Identifier: Apache-2.0 */
/* formats.c - the string formats of the Kubernetes API. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/ip.h"
#include "base/mem.h"
#include "base/str.h"
#include "validate.h"

#define DIGITS "0123456789"
#define LOWER  "abcdefghijklmnopqrstuvwxyz"
#define ALNUM  DIGITS LOWER "ABCDEFGHIJKLMNOPQRSTUVWXYZ"

#define DEFINE_FORMAT(name, requirement) const struct format name##_format = { is_##name, requirement }

int64_t read_digits(const char **s)
{
    int64_t value = isdigit((unsigned char)**s) ? 0 : -1;

    for (; isdigit((unsigned char)**s); (*s)++)
        value = value > INT32_MAX ? value : value * 10 + (**s - '0');
    return value;
}

static bool has_only_characters(const char *s, const char *characters)
{
    return *s && !s[strspn(s, characters)];
}

/* Segments of the given characters, each with a letter or digit at both ends, between single separators. */
static bool is_segmented(const char *s, size_t max, const char *characters, const char *separators)
{
    if (strlen(s) > max)
        return false;
    for (;; s++) {
        size_t len = strspn(s, characters);
        if (!len || !isalnum((unsigned char)s[0]) || !isalnum((unsigned char)s[len - 1]))
            return false;
        s += len;
        if (!*s || !strchr(separators, *s))
            return !*s;
    }
}

/* ---- names ---- */

static bool is_dns_label(const char *s)
{
    return is_segmented(s, 63, DIGITS LOWER "-", "");
}
DEFINE_FORMAT(dns_label, "a lowercase RFC 1123 label must consist of lower case alphanumeric characters or '-', and "
                         "must start and end with an alphanumeric character");

#define SUBDOMAIN                                                                                                    \
    "a lowercase RFC 1123 subdomain must consist of lower case alphanumeric characters, '-' or '.', and must start " \
    "and end with an alphanumeric character"

static bool is_dns_subdomain(const char *s)
{
    return is_segmented(s, 253, DIGITS LOWER "-", ".");
}
DEFINE_FORMAT(dns_subdomain, SUBDOMAIN);

/* The API server replaces a final '-' and the character before it with a letter. */
static bool is_dns_subdomain_prefix(const char *s)
{
    size_t len = strlen(s);
    AUTO(free) char *name = len > 1 && s[len - 1] == '-' ? xasprintf("%.*sa", (int)len - 2, s) : xstrdup(s);

    return is_dns_subdomain(name);
}
DEFINE_FORMAT(dns_subdomain_prefix, SUBDOMAIN);

static bool is_dns_search(const char *s)
{
    AUTO(free) char *name = xstrndup(s, str_has_suffix(s, ".") ? strlen(s) - 1 : strlen(s));

    for (char *c = name; *c; c++) { /* A label may begin with one underscore. */
        const bool begins_label = c == name || c[-1] == '.';

        if (*c == '_' && begins_label && isalnum((unsigned char)c[1]))
            *c = 'a';
    }
    return str_eq(s, ".") || is_segmented(name, 253, DIGITS LOWER "-_", ".");
}
DEFINE_FORMAT(dns_search, "a search domain must consist of lower case alphanumeric characters, '_', '-' or '.'");

static bool is_driver_name(const char *s)
{
    return is_segmented(s, 63, ALNUM "-", ".");
}
DEFINE_FORMAT(driver_name, "must be a domain name of at most 63 characters");

static bool is_label_text(const char *s)
{
    return !*s || is_segmented(s, 63, ALNUM "-_.", "");
}
DEFINE_FORMAT(label_text, "a valid label must be an empty string or consist of at most 63 alphanumeric characters, "
                          "'-', '_' or '.', and must start and end with an alphanumeric character");

#define NAME_PART                                                                                                    \
    "name part must consist of at most 63 alphanumeric characters, '-', '_' or '.', and must start and end with an " \
    "alphanumeric character; a prefix before '/' must be a "

static bool is_prefixed_name(const char *s, const char *prefix_characters)
{
    const char *slash = strchr(s, '/'), *name = slash ? slash + 1 : s;
    AUTO(free) char *prefix = slash ? xstrndup(s, (size_t)(slash - s)) : NULL;

    if (!*name || !is_label_text(name))
        return false;
    return !prefix || is_segmented(prefix, 253, prefix_characters, ".");
}

static bool is_qualified_name(const char *s)
{
    return is_prefixed_name(s, DIGITS LOWER "-");
}
DEFINE_FORMAT(qualified_name, NAME_PART "lower case domain name");

static bool is_annotation_key(const char *s)
{
    return is_prefixed_name(s, ALNUM "-");
}
DEFINE_FORMAT(annotation_key, NAME_PART "domain name");

static bool is_domain_path(const char *s)
{
    size_t len = strcspn(s, "/");
    AUTO(free) char *domain = xstrndup(s, len);

    return s[len] && is_dns_subdomain(domain) && has_only_characters(s + len + 1, ALNUM "/-._~%!$&'()*+,;=:");
}
DEFINE_FORMAT(domain_path, "must be a domain-prefixed path (such as \"acme.io/foo\")");

static bool is_signer_name(const char *s)
{
    size_t len = strcspn(s, "/");
    AUTO(free) char *domain = xstrndup(s, len);

    return s[len] && is_dns_subdomain(domain) && strchr(domain, '.') && is_dns_subdomain(s + len + 1);
}
DEFINE_FORMAT(signer_name, "must be a fully qualified domain and path of the form 'example.com/signer-name'");

static bool is_port_name(const char *s)
{
    return is_segmented(s, 15, DIGITS LOWER, "-") && strpbrk(s, LOWER);
}
DEFINE_FORMAT(port_name, "must be no more than 15 characters, of lower case letters, digits and single '-', with at "
                         "least one letter");

static bool is_variable_name(const char *s)
{
    for (const char *c = s; *c; c++)
        if (*c == '=' || *c < ' ' || *c > '~')
            return false;
    return *s;
}
DEFINE_FORMAT(variable_name, "must consist only of printable ASCII characters other than '='");

static bool is_header_name(const char *s)
{
    return has_only_characters(s, ALNUM "-");
}
DEFINE_FORMAT(header_name, "a valid HTTP header must consist of alphanumeric characters or '-'");

static bool is_config_key(const char *s)
{
    return has_only_characters(s, ALNUM "-._") && strlen(s) <= 253 && !str_eq(s, ".") && !str_has_prefix(s, "..");
}
DEFINE_FORMAT(config_key, "a valid config key must consist of alphanumeric characters, '-', '_' or '.'");

static bool is_sysctl_name(const char *s)
{
    return is_segmented(s, 253, DIGITS LOWER "-_", "./");
}
DEFINE_FORMAT(sysctl_name, "must be lower case words that are separated by '.' or '/'");

static bool is_unpadded(const char *s)
{
    return !*s || (!isspace((unsigned char)s[0]) && !isspace((unsigned char)s[strlen(s) - 1]));
}
DEFINE_FORMAT(unpadded, "must not have leading or trailing whitespace");

/* ---- addresses ---- */

/* Returns 4 or 16; 0: invalid. An IPv4-mapped IPv6 address is invalid, because programs disagree about its family. */
static size_t parse_address(const char *s, unsigned char ret[16])
{
    size_t len = ip_parse(s, ret);

    return len == 16 && memcmp(ret, "\0\0\0\0\0\0\0\0\0\0\xff\xff", 12) == 0 ? 0 : len;
}

static bool is_any_ip(const char *s)
{
    unsigned char bytes[16];

    return parse_address(s, bytes);
}
DEFINE_FORMAT(any_ip, "must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)");

static bool is_external_ip(const char *s)
{
    static const unsigned char zero[15];
    unsigned char b[16];
    size_t len = parse_address(s, b);

    if (len == 4)
        return memcmp(b, zero, 4) != 0 && b[0] != 127 && !(b[0] == 169 && b[1] == 254) && memcmp(b, "\xe0\0\0", 3) != 0;
    return len && !(memcmp(b, zero, 15) == 0 && b[15] <= 1) && !(b[0] == 0xfe && (b[1] & 0xc0) == 0x80) &&
           !(b[0] == 0xff && (b[1] & 0x0f) == 2);
}
DEFINE_FORMAT(external_ip, "must be a valid IP address that is not unspecified, loopback or link-local");

static bool is_cidr(const char *s)
{
    s += strspn(s, " \t\n");
    size_t slash = strcspn(s, "/"), digits = s[slash] ? strspn(s + slash + 1, DIGITS) : 0;
    AUTO(free) char *address = xstrndup(s, slash);
    unsigned char bytes[16];
    size_t bits = 8 * parse_address(address, bytes);

    if (!bits || !digits)
        return false;
    if (digits > 1 && s[slash + 1] == '0')
        return false;
    const char *end = s + slash + 1;
    size_t prefix = (size_t)read_digits(&end);
    for (size_t bit = prefix; bit < bits; bit++)
        if (bytes[bit / 8] & 0x80 >> bit % 8)
            return false;
    return prefix <= bits && !end[strspn(end, " \t\n")];
}
DEFINE_FORMAT(cidr, "must be a valid CIDR value without host bits, (e.g. 10.9.8.0/24 or 2001:db8::/64)");

/* ---- paths ---- */

static bool is_absolute_path(const char *s)
{
    return *s == '/';
}
DEFINE_FORMAT(absolute_path, "must be an absolute path");

static bool is_no_backsteps(const char *s)
{
    return !str_eq(s, "..") && !str_has_prefix(s, "../") && !str_has_suffix(s, "/..") && !strstr(s, "/../");
}
DEFINE_FORMAT(no_backsteps, "must not contain '..'");

static bool is_descending_path(const char *s)
{
    return *s != '/' && is_no_backsteps(s);
}
DEFINE_FORMAT(descending_path, "must be a relative path without the '..' path component");

static bool is_volume_file_path(const char *s)
{
    return is_descending_path(s) && !str_has_prefix(s, "..");
}
DEFINE_FORMAT(volume_file_path, "must be a relative path without the '..' path component, and not start with '..'");

/* ---- schedules ---- */

struct cron_field {
    int64_t min, max;
    const char *names; /* three letters for each value */
};

/* Advances *s. -1: there is no value. */
static int64_t cron_value(const char **s, const struct cron_field *field)
{
    for (size_t i = 0; field->names[3 * i]; i++)
        if (strncasecmp(*s, field->names + 3 * i, 3) == 0) {
            *s += 3;
            return field->min + (int64_t)i;
        }
    if (**s == '+')
        (*s)++;
    return read_digits(s);
}

/* "*", "5" or "1-5", each with an optional "/STEP". */
static bool is_cron_range(const char *s, const struct cron_field *field)
{
    static const struct cron_field step = { .names = "" };
    int64_t first = field->min, last = field->max;

    if (*s == '*' || *s == '?') {
        s++;
    } else {
        first = last = cron_value(&s, field);
        if (*s == '-') {
            s++;
            last = cron_value(&s, field);
        }
    }
    if (*s == '/') {
        s++;
        if (cron_value(&s, &step) <= 0)
            return false;
    }
    return !*s && field->min <= first && first <= last && last <= field->max;
}

/* As Go writes it: "1h30m". */
static bool is_duration(const char *s)
{
    if (*s == '-' || *s == '+')
        s++;
    if (str_eq(s, "0"))
        return true;
    do {
        size_t number = strspn(s, DIGITS "."), len = strcspn(s + number, DIGITS ".");
        AUTO(free) char *unit = xstrndup(s + number, len);
        if (!number || !is_in_choices(unit, "ns|us|\u00b5s|ms|s|m|h"))
            return false;
        s += number + len;
    } while (*s);
    return true;
}

static bool is_cron_schedule(const char *s)
{
    static const struct cron_field fields[] = {
        { 0, 59, "" },
        { 0, 23, "" },
        { 1, 31, "" },
        { 1, 12, "janfebmaraprmayjunjulaugsepoctnovdec" },
        { 0, 6, "sunmontuewedthufrisat" },
    };
    AUTO(free) char *copy = xstrdup(s);
    char *rest = copy;
    size_t n = 0;

    if (str_has_prefix(s, "@every "))
        return is_duration(s + strlen("@every "));
    if (*s == '@')
        return is_in_choices(s, "@yearly|@annually|@monthly|@weekly|@daily|@midnight|@hourly");
    for (char *list; (list = strtok_r(rest, " \t\r\n", &rest)); n++)
        for (char *range; (range = strtok_r(list, ",", &list));)
            if (n >= ARRAY_LEN(fields) || !is_cron_range(range, &fields[n]))
                return false;
    return n == ARRAY_LEN(fields);
}
DEFINE_FORMAT(cron_schedule, "must be five cron fields (\"*/5 * * * *\") or a macro such as @daily");

static bool is_time_zone(const char *s)
{
    return is_segmented(s, 255, ALNUM "-_+", "/") && isupper((unsigned char)*s) && strcasecmp(s, "Local") != 0;
}
DEFINE_FORMAT(time_zone, "must be the name of a time zone, such as Europe/Berlin");
