# A loop notifies as a whole: with all of its items if one has changed something, and not at all if one has failed.
- hosts: all
  gather_facts: false
  tasks:
    - {name: ignored, lineinfile: {path: "/srv/t/{{ item }}", line: new}, loop: [a, missing], notify: first, ignore_errors: true}
    - block:
        - {name: rescued, lineinfile: {path: "/srv/t/{{ item }}", line: other}, loop: [a, missing], notify: first}
      rescue:
        - {name: rescue, command: "true"}
    - {name: unchanged, lineinfile: {path: /srv/t/a, line: "{{ item }}"}, loop: [one, two], notify: first}
    - name: one item changes
      lineinfile: {path: /srv/t/a, line: "{{ item }}"}
      loop: [one, five, two]
      when: item != 'two'
      notify: "line {{ item }}"
  handlers:
    - {name: first, command: touch /srv/t/first}
    - {name: line one, command: touch /srv/t/one}
    - {name: line two, command: touch /srv/t/two}
    - {name: line five, command: touch /srv/t/five}
