# None of these may fail once the host has been changed.
- hosts: all
  become: true
  gather_facts: false
  vars: {who: root}
  tasks:
    - {name: change, shell: "echo one > /srv/f; mkdir /srv/dir"}
    - {name: home of a user, stat: {path: "~{{ who }}/.bashrc"}}
    - {name: now, debug: {msg: "year {{ now().year > 2000 }}"}}
    - {name: lookup template, debug: {msg: "{{ lookup('template', 'part.j2') }}"}}
    - {name: include in a template, template: {src: whole.j2, dest: /srv/whole}}
    - {name: template_path, template: {src: path.j2, dest: /srv/path}}
    - {name: into a directory, template: {src: part.j2, dest: /srv/dir/}}
    - {name: backup, copy: {dest: /srv/f, content: two, backup: true}, register: copied}
    - {name: recurse without state, file: {path: /srv/dir, owner: root, recurse: true}}
    - {name: index_var, include_tasks: tasks/position.yml, loop: [a], loop_control: {index_var: position}}
    - {name: version, assert: {that: "ansible_version.full is version('2.15', '>=')"}}
    - {name: results, debug: {msg: "{{ [copied.backup_file, copied.checksum, ansible_connection is defined] | to_json }}"}}
