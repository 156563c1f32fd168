/* SPDX-License-Identifier: Apache-2.0 */
#include "log_json.h"

#include <fcntl.h>
#include <yajl/yajl_tree.h>

#include "base/log.h"
#include "base/log_format.h"
#include "fact.h"

#define HEAD "{\"ts\":1767323045678.901,\"caller\":\"pod\",\"level\":\"info\",\"msg\":\"started\",\"v\":0"

static const char *format_line(const char *fields, size_t size)
{
    static char line[1024];
    const struct log_entry entry = {
        .wall_ns = 1767323045678901234, .level = "info", .mod = "pod", .msg = "started", .fields = fields
    };
    const size_t len = log_json_format(&entry, line, size);

    assert_in_range(len, 1, size);
    line[len] = '\0';
    assert_ptr_equal(strchr(line, '\n'), line + len - 1);
    yajl_val parsed = yajl_tree_parse(line, NULL, 0);
    if (!YAJL_IS_OBJECT(parsed))
        fail_msg("not a JSON object: %s", line);
    yajl_tree_free(parsed);
    return line;
}

FACT(fields_become_members)
{
    static const struct {
        const char *fields, *members;
    } cases[] = {
        { "", "" },
        { "pod=default/web took_ms=12", ",'pod':{'name':'web','namespace':'default'},'took_ms':'12'" },
        { "node=n1 pod=\"a\\n/\" pods=2",
          ",'node':{'name':'n1'},'pod':{'name':'','namespace':'a\\u000a'},'pods_':'2'" },
        { "a= b=\"\" c=", ",'a':'','b':'','c':''" },
        { "source=kernel log took_ms=1", ",'source':'kernel log','took_ms':'1'" },
        { "error=\"no a=b\" errors=2", ",'err':'no a=b','errors':'2'" },
        { "a=\"\\\"\\\\\\n\\x1b\" b=\\n", ",'a':'\\'\\\\\\u000a\\u001b','b':'\\\\n'" },
        { "a=\xc3\xa9\xff\n", ",'a':'\xc3\xa9\xef\xbf\xbd\\u000a'" },
        { "a=x msg=forged level=error", ",'a':'x','msg_':'forged','level_':'error'" },
        { "no key a=1", ",'text':'no key','a':'1'" },
        { "a=\"unfinished\\", ",'a':'unfinished\\\\'" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        AUTO(free) char *wanted = xasprintf(HEAD "%s}\n", fact_json(cases[i].members));

        assert_string_equal(format_line(cases[i].fields, 512), wanted);
    }
}

FACT(a_line_is_valid_wherever_it_is_cut)
{
    static const char fields[] =
        "a=\"\\\"\xe2\x82\xac\\x01\\\\\" pod=space/name long_key=plain text b=\xf0\x9f\x98\x80\"";

    for (size_t size = 64; size < 240; size++)
        (void)format_line(fields, size);
    assert_true(str_has_suffix(format_line("a=0123456789", strlen(HEAD ",\"a\":\"012...\"}}\n")), "\"012...\"}\n"));
}

FACT(the_log_writes_json_and_an_error_has_no_verbosity)
{
    char lines[1024] = "";
    int fds[2];

    assert_int_equal(pipe2(fds, O_CLOEXEC), 0);
    log_set_fd(fds[1]);
    log_set_format(LOG_FORMAT_JSON);
    log_set_level(LOG_LEVEL_DEBUG);
    log_error("m", "failed", "error=" LOG_Q, LOG_QUOTE("a \"b\""));
    log_debug("m", "detail", "n=%d", 1);
    log_set_fd(STDERR_FILENO);
    assert_true(read(fds[0], lines, sizeof(lines) - 1) > 0);
    assert_int_equal(close(fds[0]) | close(fds[1]), 0);
    assert_non_null(strstr(lines, fact_json("'level':'error','msg':'failed','err':'a \\'b\\''}\n{'ts':")));
    assert_non_null(strstr(lines, fact_json("'level':'debug','msg':'detail','v':4,'n':'1'}\n")));
}
