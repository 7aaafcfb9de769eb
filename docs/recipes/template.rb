# Renders server.properties, and restarts the node in its turn. See ../templates.md.
require 'mixlib/shellout'

settings = node['kafka']
phase = settings['phase']
member = settings['member'] # such as broker/2
properties = settings['properties'] || '/etc/kafka/server.properties'
restart = settings['restart'] || 'systemctl restart kafka'
recipes = settings['recipes'] || '/usr/share/kraft-check'
delivery = settings['delivery'] # repair or first-file
draft = ::File.join(Chef::Config[:file_cache_path], "kafka-#{member.tr('/', '-')}.properties")

# --strict refuses any change that isn't part of the step.
flags = ['--strict', '--installed-as', properties] + Array(settings['accept']).map { |id| "--accept=#{id}" }
check_file = ["#{recipes}/check-file.sh", phase, member, draft, *flags, *("--#{delivery}" if delivery)]
gate = ['kraft-check', 'gate', phase, member, '--server-properties', properties, *flags]

# Chef hides the output of verify for a sensitive file, and that of every guard. The answers have no secrets.
allowed_by = lambda do |command|
  answer = Mixlib::ShellOut.new(*command).run_command
  text = "kraft-check: #{answer.stdout}#{answer.stderr}".strip
  case answer.exitstatus
  when 0, 1, 3, 124 then Chef::Log.warn(text) # open, or a later run asks again
  when 4 then Chef::Log.info(text) # the node has taken the step
  else raise text
  end
  answer.exitstatus.zero?
end
is_installed = -> { ::File.exist?(properties) && ::FileUtils.identical?(draft, properties) }

template draft do
  source 'server.properties.erb'
  mode '0600'
  sensitive true # the diff would log passwords
end

# The file notifies no service, because several hosts can run Chef at the same time.
file properties do
  content(lazy { ::File.read(draft) })
  manage_symlink_source true
  sensitive true
  only_if { !is_installed.call && allowed_by.call(check_file) }
end

execute 'restart Kafka in its turn' do
  command "#{restart} && kraft-check stage #{phase} #{member} --wait"
  live_stream true
  not_if { %w[zookeeper quorum-provisioned].include?(phase) || delivery }
  only_if { is_installed.call && allowed_by.call(gate) }
end
