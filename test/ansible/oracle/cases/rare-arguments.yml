# Arguments of filters and steps that must not be ignored.
- hosts: all
  become: true
  gather_facts: false
  tasks:
    - {name: count, debug: {msg: "{{ 'a=b=c' | regex_replace('=', ':', count=1) }}"}}
    - {name: encoding, debug: {msg: "{{ 'a' | b64encode(encoding='utf-16-le') }}"}}
    - {name: after two lines, blockinfile: {path: /srv/t/a, block: new, insertafter: "(?m)one\ntwo"}}
    - {name: output_encoding, template: {src: umlaut.j2, dest: /srv/latin, output_encoding: latin-1}}
