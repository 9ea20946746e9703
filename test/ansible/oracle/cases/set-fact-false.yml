# set_fact turns texts for false into the boolean.
- hosts: all
  become: true
  gather_facts: false
  vars: {nodes: 1}
  tasks:
    - {name: short form, set_fact: wipe=false}
    - name: long form
      set_fact: {quoted: "no", computed: "{% if nodes > 1 %}true{% else %}false{% endif %}"}
    - {name: if wipe, debug: {msg: ran}, when: wipe}
    - {name: if quoted, debug: {msg: ran}, when: quoted}
    - {name: if computed, debug: {msg: ran}, when: computed}
