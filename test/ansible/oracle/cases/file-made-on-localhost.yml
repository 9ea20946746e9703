# A file that a task makes on the control machine can be sent by the next.
- hosts: all
  become: true
  gather_facts: false
  tasks:
    - {name: make, copy: {dest: "{{ playbook_dir }}/made", content: x}, delegate_to: localhost, become: false}
    - {name: send, copy: {src: "{{ playbook_dir }}/made", dest: /srv/made}}
