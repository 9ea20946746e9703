# An account without a password cannot be unlocked, and that is no failure.
- hosts: all
  gather_facts: false
  tasks:
    - {name: account, user: {name: bob, password: $6$salt$first}}
    - {name: no password, user: {name: bob, password: "!", password_lock: false}}
    - {name: again, user: {name: bob, password: "!", password_lock: false}}
