/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "link.h"

FACT(sizes_come_one_after_the_other)
{
    const char text[] = "{\"Width\":80,\"Height\":24}\n{\"Width\":132,\"Height\":43}{\"Wid";
    uint16_t rows, columns;
    size_t at = terminal_size_read(text, strlen(text), &rows, &columns);
    assert_int_equal(rows, 24);
    assert_int_equal(columns, 80);
    at += terminal_size_read(text + at, strlen(text) - at, &rows, &columns);
    assert_int_equal(rows, 43);
    assert_int_equal(columns, 132);
    assert_int_equal(terminal_size_read(text + at, strlen(text) - at, &rows, &columns), 0);
}

FACT(nonsense_is_passed_over)
{
    static char endless[2000];
    const char *const cases[] = { "{}",
                                  "{\"Width\":0,\"Height\":24}",
                                  "{\"Width\":80}",
                                  "}",
                                  "{\"Width\":\"x\"}",
                                  "{\"Width\":70000,\"Height\":1}",
                                  "{\"Width\":-1,\"Height\":1}" };
    uint16_t rows, columns;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        assert_int_equal(terminal_size_read(cases[i], strlen(cases[i]), &rows, &columns), strlen(cases[i]));
        assert_int_equal(rows, 0);
    }
    memset(endless, 'x', sizeof(endless));
    assert_int_equal(terminal_size_read(endless, sizeof(endless), &rows, &columns), sizeof(endless));
}
