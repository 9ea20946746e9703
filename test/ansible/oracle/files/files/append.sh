#!/bin/sh
echo "script $*" >> /srv/t/a
