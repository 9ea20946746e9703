# A group with the name of the user, locks, memberships by number, and a missing home.
- hosts: all
  gather_facts: false
  tasks:
    - {name: group, group: {name: bob}, register: group}
    - {name: add, user: {name: bob, create_home: false, password: "*"}, register: added}
    - {name: home, user: {name: bob, password_lock: true}, register: changed}
    - {name: by number, user: {name: ann, groups: "1500"}}
    - {name: primary group too, user: {name: ann, groups: [ann], append: true}}
    - {name: forced, group: {name: ann, state: absent, force: true}, register: forced}
    - {name: remove, user: {name: bob, state: absent, remove: true}}
    - {name: stays locked and unlimited, user: {name: bob, system: true, expires: 4000000000, password_lock: false}}
    - {name: results, debug: {msg: "{{ [group, added.uid, added.home, changed, forced] | to_json }}"}}
