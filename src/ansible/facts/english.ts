import { raw, type ShellScript } from '../../core/shell.ts';

/**
 * Forces English output regardless of the host's locale. Python programs (ufw, firewall-cmd, dnf, yum) follow LANGUAGE even
 * with LC_ALL=C.
 */
export const inEnglish: ShellScript = raw('export LC_ALL=C LANGUAGE=');
