# Dependencies, patterns, versions, left-over configuration files and empty lists.
- hosts: all
  gather_facts: false
  ignore_errors: true
  tasks:
    - {name: no package, apt: {name: []}, register: empty}
    - {name: with a dependency, apt: {name: demo-tool}, register: installed}
    - {name: the dependency by name, package: {name: demo-lib}, register: marked}
    - {name: remove, apt: {name: demo-tool, state: absent}}
    - {name: nothing is unneeded, apt: {autoremove: true}, register: unneeded}
    - {name: purge what is left, apt: {name: demo-tool, state: absent, purge: true}}
    - {name: another version, apt: {name: demo-base=2, state: absent}}
    - {name: newer file, apt: {deb: /opt/fake-node/next/demo-base_2.deb}}
    - {name: older file, apt: {deb: /opt/fake-node/stable/demo-base_1.deb}}
    - {name: at least a version, apt: {name: demo-base>=1}}
    - {name: pattern, apt: {name: demo-t*}}
    - {name: pattern again, apt: {name: demo-t*}}
    - {name: remove a pattern, apt: {name: demo-t*, state: absent}}
    - {name: old lists, apt: {cache_valid_time: 1}, register: old}
    - {name: recent lists, apt: {update_cache: true, cache_valid_time: 3600}, register: recent}
    - {name: nothing to upgrade, apt: {upgrade: safe, update_cache: true}}
    - {name: results, debug: {msg: "{{ [empty, installed, marked, unneeded, old, recent] | to_json }}"}}
