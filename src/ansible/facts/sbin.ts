import { sh } from '../../core/shell.ts';

/** Lets a script find system programs where su, or a sudo without secure_path, keeps the PATH of the login user. */
export const withSbin = sh`PATH=$PATH:/sbin:/usr/sbin:/usr/local/sbin`;
