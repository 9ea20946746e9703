# JSON stays as it is written, and a template keeps its name in a directory.
- hosts: all
  become: true
  gather_facts: false
  vars: {options: {debug: true}}
  tasks:
    - {name: content, copy: {dest: /srv/content, content: "{{ options | to_nice_json }}\n"}}
    - {name: template, template: {dest: /srv/settings, src: settings.json.j2}}
    - {name: into a directory, template: {dest: /srv/, src: part.j2}}
