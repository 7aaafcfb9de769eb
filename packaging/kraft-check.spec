# Packs the tree that build.sh has installed.
%global debug_package %{nil}
%global __os_install_post %{nil}
# Amazon Linux 2 can't read newer formats.
%global _binary_payload w9.gzdio
# The same commit results in the same package.
%global use_source_date_epoch_as_buildtime 1
%global clamp_mtime_to_source_date_epoch 1
%global _buildhost localhost

Name: kraft-check
Version: %{version}
Release: 1
Summary: %{summary}
License: Apache-2.0
AutoReqProv: no

%description
%{long}

%install
cp -a %{root}/. %{buildroot}/

%files
%defattr(-,root,root)
/usr/bin/kraft-check
/usr/bin/check_kraft
/usr/lib64/nagios/plugins/check_kraft
/usr/share/bash-completion/completions/kraft-check
/usr/share/fish/vendor_completions.d/kraft-check.fish
/usr/share/zsh/site-functions/_kraft-check
/usr/share/man/man1/kraft-check*.1.gz
/usr/share/ansible/collections/ansible_collections/kraft_check
/usr/share/kraft-check
%doc /usr/share/doc/kraft-check
