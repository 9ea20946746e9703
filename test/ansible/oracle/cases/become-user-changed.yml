# A shell of another user must not outlive its task: it would keep the old groups, and usermod and userdel refuse users with processes.
- hosts: all
  gather_facts: false
  ignore_errors: true
  tasks:
    - {name: add, user: {name: bob}}
    - {name: before, shell: id >> /srv/t/shared/bob, become: true, become_user: bob}
    - {name: join, user: {name: bob, groups: crew}}
    - {name: after, shell: id >> /srv/t/shared/bob, become: true, become_user: bob}
    - {name: remove, user: {name: bob, state: absent}}
    - {name: renumber, user: {name: ann, uid: 1600}}
    - {name: later, file: {path: /srv/t/shared/ann, state: touch}, become: true, become_user: ann}
