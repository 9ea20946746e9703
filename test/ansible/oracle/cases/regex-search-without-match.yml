# A search without a match makes an empty fact.
- hosts: all
  become: true
  gather_facts: false
  tasks:
    - {name: search, set_fact: {found: "{{ 'abc' | regex_search('[0-9]+') }}"}}
    - {name: if found, debug: {msg: ran}, when: found != ""}
