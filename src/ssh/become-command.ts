import { quote } from '../core/shell.ts';
import type { Become } from './connection.ts';

/**
 * Runs sudo and su in the C locale, so that their messages are English, and restores the locale for the script. The locale
 * travels as a word in the script, because sudo passes no other variables on. For csh there is no `!`, for fish no double backslash.
 */
const SET_C_LOCALE = [
  `l=\${LC_ALL-}/\${LANGUAGE-}; case $l in *["'"'"$\`;&|<>() ']*) l=/;; esac`,
  'LC_ALL=C LANGUAGE=; export LC_ALL LANGUAGE',
].join('; ');

const RESTORE_LOCALE = [
  `LC_ALL=\${l%%/*} LANGUAGE=\${l#*/}; export LC_ALL LANGUAGE`,
  '[ -n "$LC_ALL" ] || unset LC_ALL; [ -n "$LANGUAGE" ] || unset LANGUAGE; unset l',
].join('; ');

/**
 * The command that runs a script as another user, for any login shell.
 * @param script POSIX sh
 * @param prompt sudo's password prompt; without it sudo runs non-interactively
 */
export function becomeCommand(become: Become, script: string, prompt?: string): string {
  const user = quote(become.user);
  switch (become.method) {
    case 'sudo': {
      const asking = prompt === undefined ? '-n' : `-S -p ${prompt}`;
      return withCLocale(`exec sudo ${asking} -H -u ${user} -- sh -c "l=$l; $0"`, script);
    }
    // doas has only English messages, and does not pass the locale on.
    case 'doas':
      return `exec doas -n -u ${user} sh -c ${quote(script)}`;
    case 'su':
      return suCommand(become, script);
  }
}

/** @param streams redirections for the script, made when su has read the password */
export function suCommand(become: Become, script: string, streams = ''): string {
  const command = `exec su -s /bin/sh ${quote(become.user)} -c "l=$l; $0"`;
  return withCLocale(command, streams === '' ? script : `exec ${streams}; ${script}`);
}

function withCLocale(command: string, script: string): string {
  return `exec sh -c ${quote(`${SET_C_LOCALE}; ${command}`)} ${quote(`${RESTORE_LOCALE}; ${script}`)}`;
}
