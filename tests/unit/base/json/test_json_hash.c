/* SPDX-License-Identifier: Apache-2.0 */
#include "fact.h"
#include "shop.h"

static uint64_t hash_of(const char *text)
{
    AUTO(arena_unref) struct arena *arena = arena_new(MIB);
    struct shop shop;
    assert_int_equal(json_decode(&shop_type, fact_json(text), strlen(text), NULL, arena, &shop, NULL), 0);
    return json_hash(&shop_type, &shop);
}

/* One of each kind of member, and neighbours that a careless sum would take for one another. */
FACT(whatever_differs_in_the_text_differs_in_the_hash)
{
    static const char *const texts[] = {
        "{}",
        "{'name':''}",
        "{'name':'a'}",
        "{'name':'abcdefgh'}",
        "{'name':'abcdefgha'}",
        "{'owner':'a'}",
        "{'open':true}",
        "{'small':1}",
        "{'small':-1}",
        "{'large':1}",
        "{'huge':1}",
        "{'small':1,'large':2}",
        "{'small':2,'large':1}",
        "{'maybeBool':false}",
        "{'maybeBool':true}",
        "{'maybeSmall':0}",
        "{'maybeLarge':0}",
        "{'labels':{'a':'b'}}",
        "{'labels':{'b':'a'}}",
        "{'labels':{'a':''}}",
        "{'groups':{'a':['b']}}",
        "{'groups':{'a':[]}}",
        "{'secret':'aGk='}",
        "{'secrets':{'k':'eA=='}}",
        "{'raw':{'a':1}}",
        "{'words':['ab','c']}",
        "{'words':['a','bc']}",
        "{'words':['']}",
        "{'words':['','']}",
        "{'numbers':[0]}",
        "{'numbers':[0,0]}",
        "{'numbers':[1,2]}",
        "{'numbers':[2,1]}",
        "{'door':{}}",
        "{'door':{'containerPort':1}}",
        "{'window':{'containerPort':1}}",
        "{'shelves':[{'label':'l'}]}",
        "{'shelves':[{'label':'l','ports':[{}]}]}",
        "{'byName':{'x':{'containerPort':3}}}",
        "{'winter':'cold'}",
        "{'containerPort':9}",
    };
    for (size_t a = 0; a < ARRAY_LEN(texts); a++)
        for (size_t b = 0; b < ARRAY_LEN(texts); b++)
            if ((hash_of(texts[a]) == hash_of(texts[b])) != (a == b))
                fail_msg("%s and %s", texts[a], texts[b]);
}

FACT(values_with_the_same_text_are_equal)
{
    const struct shop nothing = { .name = NULL };
    const struct shop_port port = { .container_port = 0 };
    const struct shop empty = { .words = { (const char *const[]){ "x" }, 0 }, .legacy = &port };
    assert_true(json_equal(&shop_type, &nothing, &empty));
    assert_int_equal(hash_of("{'window':{'containerPort':0},'junk':[1]}"), hash_of("{}"));
}
